// This file collects the requests of all members for an owner key that is offline.

package node

import (
	"context"
	"crypto/x509"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/offlineowner"
)

const (
	requestPath    = "/node/v1/identity-request"
	requestTimeout = 10 * time.Second
)

// IdentityRequests returns the file with which an offline owner key certifies all members. A member that sends no request is in it with
// its current certificate, so that nobody has to go to the owner key twice.
func (m *Member) IdentityRequests(ctx context.Context) (identity.Requests, error) {
	own, err := m.IdentityRequest()
	if err != nil {
		return identity.Requests{}, err
	}

	s := m.State()
	signed := map[string]*x509.CertificateRequest{m.Name(): own}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for name := range s.Nodes {
		if name == m.Name() {
			continue
		}
		asked.Go(func() {
			r, err := m.renewal.requestOf(ctx, name)
			if err != nil {
				m.log.Info("a node has sent no certificate request", "node", name, "error", err)
				return
			}

			mu.Lock()
			defer mu.Unlock()
			signed[name] = r
		})
	}
	asked.Wait()

	return offlineowner.Requests(s, signed)
}

// requestOf asks another member for a request for its registered key and hosts.
func (rn *renewal) requestOf(ctx context.Context, name string) (r *x509.CertificateRequest, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	err = rn.m.Peers.Get(ctx, name, requestPath, func(body io.Reader) error {
		der, err := io.ReadAll(io.LimitReader(body, acts.MaxQuestion))
		if err == nil {
			r, err = identity.ParseRequest(der)
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	s := rn.m.State()
	if err := asks(s, name, r); err != nil {
		return nil, err
	}
	if s.Nodes[name].Key != acts.DigestHex(r.RawSubjectPublicKeyInfo) {
		return nil, acts.Refuse("the request is not for the registered key of %s", name)
	}
	return r, checkHosts(s.Nodes[name], r)
}

func (rn *renewal) serveRequest(w http.ResponseWriter, _ *http.Request) {
	r, err := rn.m.IdentityRequest()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = w.Write(r.Raw) // the node that asks notices a broken connection
}
