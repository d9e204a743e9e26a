package node

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
	"golang.org/x/sys/unix"
)

// A diagnosis says why a health check has failed.
type diagnosis struct {
	cause acts.Obstacle // empty unless the node is known to run
	text  string
	clock acts.Clock
}

// diagnose finds out whether a node that has failed a health check is running, and follows it if it has moved.
func (p *Peers) diagnose(ctx context.Context, name string, failure error) diagnosis {
	ctx, cancel := context.WithTimeout(ctx, pollInterval) // the next checks of all nodes wait for this
	defer cancel()
	d := diagnosis{text: whySilent(failure)}
	address, err := p.m.address(name)
	switch {
	case errors.Is(failure, cluster.ErrDiverged):
		return diagnosis{cause: acts.Diverged, text: cluster.ErrDiverged.Error()}
	case errors.Is(failure, cluster.ErrTooOld):
		return diagnosis{cause: acts.TooOld, text: cluster.ErrTooOld.Error()}
	case errors.Is(failure, link.ErrApart) && p.displaced(name):
		return diagnosis{text: "another cluster with the same ID answers at its address"}
	case err != nil, errors.Is(failure, link.ErrApart):
		return d
	}

	// The node has recently called this one, so it runs. It has either moved, or can be reached in one direction only.
	if claimed := p.book.Calling(name, time.Now()); claimed != "" {
		if claimed != address {
			if failure = p.follow(ctx, name, claimed); failure == nil {
				return d
			}
		}
		return diagnosis{cause: acts.OneWay, text: fmt.Sprintf("it calls this node, but cannot be reached at %s: %s", claimed, whySilent(failure))}
	}

	// Without a connection or an answer, no certificate can be the cause.
	if op, ok := errors.AsType[*net.OpError](failure); (ok && op.Op == "dial") || errors.Is(failure, context.DeadlineExceeded) {
		return d
	}
	if found := p.checkValidity(ctx, name, address); found.cause != "" {
		return found
	}
	return d
}

// checkValidity looks for a clock or a certificate that keeps this node and another apart.
func (p *Peers) checkValidity(ctx context.Context, name, address string) diagnosis {
	own, err := p.m.Identity.Certificate()
	if err != nil {
		return diagnosis{}
	}

	pic, err := x509.ParseCertificate(own.Certificate[1])
	if err != nil {
		return diagnosis{}
	}

	began := p.m.node.cfg.Now()
	start := time.Now()
	other, err := p.m.link.Probe(ctx, name, address, joinPath)
	if err != nil {
		return diagnosis{}
	}

	there, err := time.Parse(time.RFC3339Nano, other.Header.Get(timeHeader))
	if err != nil {
		return diagnosis{}
	}

	clock := compareClocks(began, there, time.Since(start))
	owner := p.m.Identity.Owner()
	for _, c := range []struct {
		what        string
		certificate *x509.Certificate
		at          time.Time // the clock of the node that verifies it
	}{
		{"the owner certificate", owner, began},
		{"the owner certificate", owner, there},
		{"the identity certificate of " + name, other.Identity, began},
		{"the identity certificate of " + p.m.Name(), pic, there},
		{"the TLS certificate of " + name, other.Leaf, began},
		{"the TLS certificate of " + p.m.Name(), own.Leaf, there},
	} {
		switch why := invalidAt(c.certificate, c.at); {
		case why == "":
		case clock.Past(syncpkg.MaxSkew):
			return diagnosis{acts.WrongClock, clock.Of(name, p.m.Name()), clock}
		default:
			return diagnosis{acts.InvalidCertificate, c.what + " " + why, clock}
		}
	}

	return diagnosis{}
}

// invalidAt says why a certificate is not valid at a time, or returns "".
func invalidAt(c *x509.Certificate, at time.Time) string {
	const layout = "2006-01-02 15:04 UTC"
	switch {
	case at.Before(c.NotBefore):
		return "is not valid before " + c.NotBefore.UTC().Format(layout)
	case at.After(c.NotAfter):
		return "expired at " + c.NotAfter.UTC().Format(layout)
	}
	return ""
}

// whySilent words the error of a health check for people.
func whySilent(err error) string {
	var request *url.Error
	var lookup *net.DNSError
	switch {
	case errors.Is(err, unix.ECONNREFUSED):
		return "its address refuses connections, so its daemon is probably not running"
	case errors.Is(err, unix.EHOSTUNREACH), errors.Is(err, unix.ENETUNREACH):
		return "there is no route to its address"
	case errors.As(err, &lookup):
		return "its host name " + lookup.Name + " cannot be resolved"
	case errors.Is(err, context.DeadlineExceeded):
		return "it does not answer in time"
	case errors.Is(err, io.EOF), errors.Is(err, unix.ECONNRESET):
		return "it has closed the connection"
	case errors.As(err, &request):
		return request.Err.Error()
	}

	return err.Error()
}

// doubt names a fault of this node that would make running nodes look lost, or returns "".
func (p *Peers) doubt() string {
	if pic, err := x509.ParseCertificate(p.m.Identity.NodeCertificate()); err == nil {
		if why := invalidAt(pic, p.m.node.cfg.Now()); why != "" {
			return "by the clock of this node, its identity certificate " + why + ". Correct the clock, or renew the certificate"
		}
	}
	if len(p.Twins()) > 0 {
		return "another cluster with the same ID is running, probably after a restore. If that one is to stay, let this node join it"
	}
	if p.NewAddress() != "" {
		return `the address of this node has changed. If the others have moved too, use "keyferry nodes locate"`
	}
	return ""
}
