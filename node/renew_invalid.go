package node

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
)

// This file renews an identity certificate that is no longer valid, which is called a revival. Such a node cannot connect, and the
// certificates of all nodes tend to expire on the same day. So the node gets a new certificate for its registered key without a majority, on
// the channel for nodes that join. The cluster records the certificate afterwards, under the usual policies. A person still decides: the node
// with the owner key certifies others only within reviveWindow after a renewal was requested on that node itself.

const (
	revivePath = "/node/v1/revive"
	reviveAct  = "identity.revive"

	reviveWindow = time.Hour
	reviveWait   = 10 * time.Second // for a majority, once the new certificate is in use
)

// EndedRemedy is what to do about a node whose identity certificate is not valid.
func EndedRemedy(name string) string {
	return fmt.Sprintf("If the clocks are right, run \"keyferry identity renew\" on the node with the owner key, and then within an hour on %s. "+
		"That needs no majority.", name)
}

// invalid reports whether a certificate is outside its validity period by this node's clock.
func (rn *renewal) invalid(der []byte) bool {
	c, err := x509.ParseCertificate(der)
	return err == nil && invalidAt(c, rn.m.node.cfg.Now()) != ""
}

// anyInvalid reports whether the recorded certificate of any member is outside its validity period.
func (rn *renewal) anyInvalid() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(rn.m.State().Nodes)), func(n model.Node) bool { return rn.invalid(n.Identity) })
}

// unrecorded returns this node's certificate if it is valid and the registered one is not, and otherwise nil.
func (rn *renewal) unrecorded() *x509.Certificate {
	own := rn.m.Identity.NodeCertificate()
	n := rn.m.State().Nodes[rn.m.Name()]
	if pic, err := x509.ParseCertificate(own); err == nil && model.KeyHash(pic) == n.Key && rn.invalid(n.Identity) && !rn.invalid(own) {
		return pic
	}
	return nil
}

// allowRevival lets members without a valid certificate ask this node for one.
func (rn *renewal) allowRevival() {
	if rn.m.Identity.HoldsOwner() && rn.anyInvalid() {
		rn.revives.Store(new(time.Now().Add(reviveWindow)))
	}
}

// revive is the part of a renewal that works without a majority. It acts only if there is no majority, and either this node's certificate is
// invalid, or this node has the owner key and another's is. It then succeeds only if the majority returns. brought is a certificate that an
// offline owner key has signed, or nil.
func (rn *renewal) revive(ctx context.Context, caller callers.Caller, brought *x509.Certificate) error {
	own := rn.invalid(rn.m.Identity.NodeCertificate())
	m := rn.m
	if m.Cluster.Status().Quorum || (!own && !(m.Identity.HoldsOwner() && rn.anyInvalid())) {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(m.State().Nodes)) {
		if err := m.node.refuseClock(m.Peers.Seen(name).Clock, name, m.Name()); err != nil {
			return err
		}
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: reviveAct, Object: "node/" + m.Name(), Detail: certifiedHow(brought)}
	err := m.host.Acts.DoLocally(ctx, act, func() error {
		m.Identity.renewing.Lock()
		defer m.Identity.renewing.Unlock()
		rn.allowRevival()
		if own {
			return rn.useValid(ctx, brought)
		}
		return nil
	})
	if err != nil {
		return err
	}

	for end := time.Now().Add(reviveWait); own && ctx.Err() == nil && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if m.Cluster.Status().Quorum {
			return nil
		}
	}
	return acts.Refuse("%s has a valid certificate, but no majority yet. Within an hour, renew the certificate on each node where it is not valid. "+
		"Then renew it on %[1]s again, so that the cluster records it", m.Name())
}

// useValid replaces this node's certificate, without telling the cluster.
func (rn *renewal) useValid(ctx context.Context, pic *x509.Certificate) error {
	pik, err := rn.m.Identity.Signer()
	if err == nil && pic == nil {
		pic, err = rn.askRevival(ctx, pik)
	}
	if err == nil {
		err = rn.checkRenewed(pic, pik.Public())
	}
	if err != nil {
		return acts.Refusing(err)
	}
	if err := rn.m.Identity.adopt(ctx, pic); err != nil {
		return err
	}
	rn.m.keepLeaf()
	return nil
}

// askRevival asks each member for a certificate, because this node cannot find out which has the owner key.
func (rn *renewal) askRevival(ctx context.Context, key crypto.Signer) (*x509.Certificate, error) {
	r, err := rn.request(key)
	if err != nil {
		return nil, err
	}

	s := rn.m.State()
	if rn.m.Identity.HoldsOwner() {
		der, err := rn.m.Identity.certify(r.Raw, rn.m.node.cfg.Now())
		if err != nil {
			return nil, err
		}
		return x509.ParseCertificate(der)
	}

	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		var a certifyAnswer
		switch {
		case name == rn.m.Name(), rn.m.Peers.post(ctx, rn.m.link.Stranger(), name, revivePath, certifyRequest{Request: r.Raw}, &a) != nil:
		case a.Error != "":
			return nil, fmt.Errorf("node %s cannot certify this node: %s", name, a.Error)
		default:
			return x509.ParseCertificate(a.Identity)
		}
	}

	return nil, fmt.Errorf("no node with the owner key answers. %s If the owner key is offline, have it sign this node's request, and bring the certificate",
		EndedRemedy(rn.m.Name()))
}

// serveRevival answers askRevival. The caller has proved nothing, but the request is signed, and only its signer can use the answer.
func (rn *renewal) serveRevival(w http.ResponseWriter, r *http.Request) {
	var q certifyRequest
	if !rn.m.Identity.HoldsOwner() || json.NewDecoder(r.Body).Decode(&q) != nil {
		http.NotFound(w, r)
		return
	}
	pic, err := rn.certifyInvalid(q.Request)
	if err != nil {
		acts.Respond(w, http.StatusForbidden, certifyAnswer{Error: err.Error()})
		return
	}
	acts.Respond(w, http.StatusOK, certifyAnswer{Identity: pic})
}

// certifyInvalid certifies the registered key of a member whose certificate is not valid, while revivals are allowed.
func (rn *renewal) certifyInvalid(request []byte) ([]byte, error) {
	if until := rn.revives.Load(); until == nil || time.Now().After(*until) {
		return nil, fmt.Errorf("run \"keyferry identity renew\" on %s first, and then repeat this within an hour", rn.m.Name())
	}

	r, err := identity.ParseRequest(request)
	if err != nil {
		return nil, err
	}

	s := rn.m.State()
	name := r.Subject.CommonName
	n := s.Nodes[name]
	if n.Key != acts.DigestHex(r.RawSubjectPublicKeyInfo) || asks(s, name, r) != nil || !rn.invalid(n.Identity) {
		return nil, errors.New("the request is not for the identity key of a member whose certificate is not valid")
	}
	if err := checkHosts(n, r); err != nil {
		return nil, err
	}
	return rn.m.Identity.certify(request, rn.m.node.cfg.Now())
}
