// This file keeps an enrollment up to date: it follows changes of the cluster's nodes and of the client's rights, and renews the
// certificate.

package agent

import (
	"context"
	"crypto/x509"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	// staleIndexWindow limits how long a lower index is ignored after a node confirmed the known one. Later, a lower index means that
	// the cluster was restored and counts from the start, because a node in contact with a majority is not behind for that long.
	staleIndexWindow = time.Minute

	renewInterval = time.Hour // between checks of the certificate's age
	renewRetry    = time.Minute
)

// A client uses one enrollment and keeps it up to date.
type client struct {
	dir                store
	log                *slog.Logger
	addresses          map[string]string // see Config
	slot               *failover.Slot
	credentialReplaced chan struct{} // signals that the credential of a replica was replaced

	mu        sync.Mutex
	state     enrollment
	confirmed time.Time // when a node last reported state.Index or higher
	saveErr   error     // the error from storing state
	renewErr  error     // the error of the last renewal
}

func newClient(config Config, e enrollment) *client {
	c := &client{dir: store(config.Dir), log: config.Log, addresses: config.Addresses, state: e, confirmed: time.Now(), credentialReplaced: make(chan struct{}, 1)}
	c.mu.Lock() // the callback may run immediately
	defer c.mu.Unlock()
	c.slot = failover.New(failover.Config{Secret: e.Secret, Log: c.log, OnWelcome: c.handleWelcome, Dial: config.dial}, c.failoverClient())
	return c
}

// failoverClient returns the client for package failover. The caller holds c.mu.
func (c *client) failoverClient() failover.Client {
	addresses := map[string]string{}
	maps.Copy(addresses, c.state.Addresses)
	maps.Copy(addresses, c.addresses)
	return failover.Client{Welcome: c.state.welcome(), Certificate: c.state.Certificate.tls(), Previous: c.state.Previous.tls(),
		Addresses: addresses, OwnNode: c.state.OwnNode}
}

// handleWelcome updates the nodes and rights from a node's reply, if that node's state can be trusted to be the latest.
func (c *client) handleWelcome(w p11client.Welcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Ignore a node without a majority, an empty reply, and a node that is behind the known state: see staleIndexWindow.
	if !w.Current || len(w.Nodes) == 0 || (w.Index < c.state.Index && time.Since(c.confirmed) < staleIndexWindow) {
		return
	}

	old := c.state.welcome()
	c.confirmed = time.Now()
	c.state.applyWelcome(w)
	if !sameWelcome(old, w) {
		var names []string
		for _, n := range w.Nodes {
			names = append(names, n.Name+"="+n.Address)
		}
		c.log.Info("the client or its cluster has changed", "nodes", names, "rights", w.Rights)
		c.slot.Update(c.failoverClient())
	} else if c.saveErr == nil && w.Index >= old.Index { // a write is needed only to repeat a failed one, or for the lower index after a restore
		return
	}

	if c.state.Replicas || c.state.OnNode { // such an agent only reads its file
		return
	}

	err := c.dir.update(c.state)
	if err != nil && c.saveErr == nil {
		c.log.Error("what has changed cannot be stored", "error", err)
	}
	c.saveErr = err
}

func sameWelcome(a, b p11client.Welcome) bool {
	return a.Client == b.Client && a.Cluster == b.Cluster && a.Slot == b.Slot && a.Until.Equal(b.Until) && slices.Equal(a.Rights, b.Rights) &&
		slices.EqualFunc(a.Nodes, b.Nodes, func(a, b p11client.Node) bool {
			return a.Name == b.Name && a.Address == b.Address && a.HasSlot == b.HasSlot && slices.Equal(a.Keys, b.Keys)
		})
}

// renewalDue reports whether a third of a certificate's lifetime has passed. The machine may be switched off for the remainder.
func renewalDue(c *x509.Certificate) bool {
	return time.Since(c.NotBefore) >= c.NotAfter.Sub(c.NotBefore)/3
}

func (c *client) renewLoop(ctx context.Context) {
	for {
		wait := renewInterval
		err := c.renewIfNeeded(ctx)
		if ctx.Err() != nil {
			return
		}

		c.mu.Lock()
		if err != nil {
			wait = renewRetry
			if c.renewErr == nil {
				c.log.Warn("the certificate cannot be renewed yet", "expires", c.state.Certificate.Leaf.NotAfter, "error", err)
			}
		}

		c.renewErr = err
		c.mu.Unlock()
		if retry.Sleep(ctx, wait) != nil {
			return
		}
	}
}

func (c *client) renewIfNeeded(ctx context.Context) error {
	c.mu.Lock()
	e := c.state
	c.mu.Unlock()

	// There are three reasons to renew: an earlier renewal is unfinished, the certificate is old enough, or the cluster does not know it.
	if e.Next == nil && !renewalDue(e.Certificate.Leaf) && (e.Previous == nil || !c.knownOnlyByPrevious(ctx)) {
		return nil
	}

	// The next key is stored before it is sent to a node, and the current one stays valid, so a crash at any point does no harm.
	next := e.Next
	if next == nil || renewalDue(next.Leaf) {
		var err error
		if next, err = newCredential(); err != nil {
			return err
		}
		if err := c.updateEnrollment(func(e *enrollment) { e.Next = next }); err != nil {
			return err
		}
	}

	accepted, err := c.slot.Renew(ctx, next.tls())
	if err != nil {
		return err
	}

	if err := c.updateEnrollment(func(e *enrollment) {
		e.Previous = (*credential)(accepted)
		e.Certificate = next
		e.Next = nil
	}); err != nil {
		return err
	}

	c.log.Info("the certificate is renewed", "expires", next.Leaf.NotAfter)
	return nil
}

// knownOnlyByPrevious reports whether the cluster knows only the previous certificate, as after a restore.
func (c *client) knownOnlyByPrevious(ctx context.Context) bool {
	current := slices.DeleteFunc(c.slot.Probe(ctx), func(n failover.NodeState) bool { return !n.Welcome.Current })
	return len(current) > 0 && !slices.ContainsFunc(current, func(n failover.NodeState) bool { return !n.Previous })
}

// updateEnrollment applies f to the enrollment, and stores the result before using it.
func (c *client) updateEnrollment(f func(*enrollment)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.state
	f(&e)
	if err := c.dir.update(e); err != nil {
		return err
	}
	c.state = e
	c.saveErr = nil
	c.slot.Update(c.failoverClient())
	return nil
}
