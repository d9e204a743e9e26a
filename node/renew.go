package node

import (
	"bytes"
	"context"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A renewal replaces the identity key of this node, its certificate, or the owner of the cluster.
type renewal struct {
	m       *Member
	revives atomic.Pointer[time.Time] // until when it certifies members whose certificate is not valid
}

// do runs an act that changes keys or certificates, and holds renewing meanwhile. The node's record first catches up with a
// change of the owner that has just ended, which would otherwise overwrite what the act does.
func (rn *renewal) do(ctx context.Context, act acts.Act, f func() error) error {
	return rn.m.host.Acts.Do(ctx, act, func() error {
		rn.m.Identity.renewing.Lock()
		defer rn.m.Identity.renewing.Unlock()
		err := rn.m.Identity.followOwner(ctx, rn.m.State().Cluster)
		if err == nil {
			err = f()
		}
		if _, fromHSM := errors.AsType[*hsm.Error](err); fromHSM {
			return fmt.Errorf("using the admin token of %s: %w", rn.m.Name(), err)
		}
		return err
	})
}

// An identity certificate ends some day. Renewing gives the same key another one, so nothing that the key has
// signed and nobody who trusts the node has to change.

const (
	renewPath = "/node/v1/renew"
	renewAct  = "identity.renew" // as the audit trail has it
)

// RenewIdentity has the identity key of this node certified anew: by the owner key on whichever node it is or, where
// it is on none, by pic, which the owner has made elsewhere of IdentityRequest. Where others have to approve it,
// the error says so; the certificate is used as soon as they have.
func (m *Member) RenewIdentity(ctx context.Context, caller callers.Caller, pic *x509.Certificate) error {
	if err := m.renewal.revive(ctx, caller, pic); err != nil {
		return err
	}
	return m.renewal.do(ctx, acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: renewAct, Object: "node/" + m.Name(),
		Detail: certifiedHow(pic)}, func() error {
		m.renewal.allowRevival()
		return m.renewal.register(ctx, caller, pic)
	})
}

// register has the cluster record pic, or a new certificate if that is nil, and uses it. The caller holds renewing.
func (rn *renewal) register(ctx context.Context, caller callers.Caller, pic *x509.Certificate) error {
	m := rn.m
	pik, err := m.Identity.Signer()
	if err != nil {
		return err
	}
	if pic, err = rn.toRecord(ctx, pik, pic); err != nil {
		return err
	}
	if next := m.Identity.nextOwner(); next != nil && identity.MadeBy(pic, next) == nil {
		return rn.certifiedUnder(ctx, next, pic)
	}
	if _, err := m.Cluster.Apply(ctx, &commands.ReplaceIdentity{Identity: pic.Raw, Key: model.KeyHash(pic)}, caller); err != nil {
		return err
	}
	if err := m.Identity.adopt(ctx, pic); err != nil {
		return err
	}
	m.keepLeaf()
	return nil
}

// toRecord returns the certificate that a renewal registers: the one that is already in use, the one that was brought, or a new one.
func (rn *renewal) toRecord(ctx context.Context, pik crypto.Signer, pic *x509.Certificate) (_ *x509.Certificate, err error) {
	if used := rn.unrecorded(); used != nil && (pic == nil || pic.Equal(used)) {
		return used, nil
	}
	if pic == nil {
		if pic, err = rn.recertified(ctx, pik); err != nil {
			return nil, err
		}
	}
	if err := rn.checkRenewed(pic, pik.Public()); err != nil {
		return nil, acts.Refuse("%w", err)
	}
	return pic, nil
}

func certifiedHow(pic *x509.Certificate) string {
	if pic == nil {
		return "by the owner key in the cluster"
	}
	return "with a certificate that was brought, SHA-256 " + identity.Fingerprint(pic)
}

// IdentityRequest asks for another certificate for the identity key, as a file for an owner that is elsewhere.
func (m *Member) IdentityRequest() (*x509.CertificateRequest, error) {
	pik, err := m.Identity.Signer()
	if err != nil {
		return nil, err
	}
	return m.renewal.request(pik)
}

func (rn *renewal) request(key crypto.Signer) (*x509.CertificateRequest, error) {
	rn.m.Identity.mu.Lock()
	serial := rn.m.Identity.rec.Serial
	rn.m.Identity.mu.Unlock()
	der, err := identity.NodeRequest(rn.m.Name(), serial, key, rn.m.node.hosts())
	if err != nil {
		return nil, err
	}
	return identity.ParseRequest(der)
}

// checkRenewed holds a certificate for an identity key of this node to what the node knows of itself.
func (rn *renewal) checkRenewed(pic *x509.Certificate, key crypto.PublicKey) error {
	rn.m.Identity.mu.Lock()
	serial, present := rn.m.Identity.rec.Serial, rn.m.Identity.pic
	rn.m.Identity.mu.Unlock()
	if err := identity.CheckFor(pic, identity.OwnerOf(pic, rn.m.Identity.Owners()), serial, key, rn.m.node.cfg.Now()); err != nil {
		return err
	}
	same := identity.SameKey(pic.PublicKey, present.PublicKey) && bytes.Equal(pic.AuthorityKeyId, present.AuthorityKeyId) &&
		slices.Equal(identity.Hosts(pic), identity.Hosts(present))
	switch {
	case pic.Subject.CommonName != rn.m.Name():
		return fmt.Errorf("the certificate is for node %q, but this is node %q", pic.Subject.CommonName, rn.m.Name())
	case same && !pic.NotAfter.After(present.NotAfter) && !rn.invalid(present.Raw):
		return fmt.Errorf("the certificate expires at %s, which is not later than the current one", pic.NotAfter.UTC().Format(time.RFC3339))
	}
	return nil
}

// recertified has the node with the owner key certify an identity key of this node.
func (rn *renewal) recertified(ctx context.Context, key crypto.Signer) (*x509.Certificate, error) {
	r, err := rn.request(key)
	if err != nil {
		return nil, err
	}
	if rn.m.Identity.HoldsOwner() {
		der, err := rn.recertify(ctx, rn.m.Name(), r.Raw)
		if err != nil {
			return nil, err
		}
		return x509.ParseCertificate(der)
	}
	holder := rn.m.Peers.ownerHolder()
	if holder == "" {
		remedy := ownerRemedy(rn.m.State(), rn.m.OwnerKeyNode(), "carry the file from \"keyferry identity gen-csr --file\" to it")
		return nil, acts.Refuse("no node with the owner key answers: %s", remedy)
	}
	var a certifyAnswer
	if err := rn.m.Peers.Post(ctx, holder, renewPath, certifyRequest{Request: r.Raw}, &a); err != nil {
		return nil, acts.Refuse("the node with the owner key did not answer, so nothing was replaced: try again (%w)", err)
	}
	if a.Error != "" {
		return nil, acts.Refuse("node %s cannot certify this node: %s", holder, a.Error)
	}
	return x509.ParseCertificate(a.Identity)
}

// recertify signs another certificate for a member, with the owner key of this node: for the key that the member
// is registered with or for a new one, and only while somebody who may has begun that there. A node cannot ask by
// itself, but while the owner is replaced: then each needs a certificate of the next one.
func (rn *renewal) recertify(ctx context.Context, name string, request []byte) ([]byte, error) {
	r, err := identity.ParseRequest(request)
	if err != nil {
		return nil, err
	}
	if err := asks(rn.m.State(), name, r); err != nil {
		return nil, err
	}
	if err := rn.m.node.refuseClock(rn.m.Peers.Seen(name).Clock, name, rn.m.Name()); err != nil {
		return nil, err
	}
	s, err := rn.awaitRenewal(ctx, name, acts.DigestHex(r.RawSubjectPublicKeyInfo))
	if err != nil {
		return nil, err
	}
	if err := rn.awaitLaterSecond(ctx, s.Nodes[name]); err != nil {
		return nil, err
	}
	s = rn.m.State()
	if err := asks(s, name, r); err != nil { // the node may have been removed meanwhile
		return nil, err
	}
	if err := checkHosts(s.Nodes[name], r); err != nil {
		return nil, err
	}
	return rn.m.Identity.certify(request, rn.m.node.cfg.Now())
}

// awaitLaterSecond waits until a new certificate for n would be later than one that was created just now. Certificates count in
// seconds, and only a later one is accepted as a renewal, or by a node that has missed a change of key.
func (rn *renewal) awaitLaterSecond(ctx context.Context, n model.Node) error {
	pic, err := x509.ParseCertificate(n.Identity)
	if err != nil {
		return nil
	}
	if age := rn.m.node.cfg.Now().Sub(identity.Created(pic)); age >= 0 && age < time.Second {
		return retry.Sleep(ctx, time.Second-age)
	}
	return nil
}

// asks tells whether a request can be that of the member name: it names it and its admin token, and no key that
// another node has or that was replaced.
func asks(s *state.State, name string, r *x509.CertificateRequest) error {
	n, ok := s.Nodes[name]
	key := acts.DigestHex(r.RawSubjectPublicKeyInfo)
	if !ok || r.Subject.CommonName != name || r.Subject.SerialNumber != n.Serial || n.Key != key && n.Had(key) {
		return fmt.Errorf("the request is not for the identity key of node %s", name)
	}
	for other, o := range s.Nodes {
		if other != name && o.Had(key) {
			return fmt.Errorf("the request is not for the identity key of node %s: it is for that of %s", name, other)
		}
	}
	return nil
}

// awaitRenewal finds the act for which a certificate is made, of somebody who may, and returns the state that has
// it. It may reach this node a moment after the question.
func (rn *renewal) awaitRenewal(ctx context.Context, name, key string) (*state.State, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for {
		s, changed := rn.m.Cluster.Watch()
		wants := rekeyAct
		if n := s.Nodes[name]; n.Key == key {
			if wants = renewAct; s.Cluster.Next != nil && n.Renewed == nil {
				return s, nil
			}
		}
		for _, a := range s.Acts {
			if a.Act == wants && a.Node == name && state.Authorize(s, a.Actor, a.Node, model.MayManageNodes, "") == nil {
				return s, nil
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if wants == rekeyAct {
				return nil, fmt.Errorf("the request is not for the identity key of node %s, and no new key was requested there", name)
			}
			return nil, fmt.Errorf("node %s has not requested a new identity certificate", name)
		}
	}
}

// serveCertify answers a member that asks for an identity certificate.
func serveCertify(certify func(*http.Request, certifyRequest) ([]byte, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var q certifyRequest
		if !acts.ReadQuestion(w, r, &q) {
			return
		}
		pic, err := certify(r, q)
		if err != nil {
			acts.Respond(w, http.StatusForbidden, certifyAnswer{Error: err.Error()})
			return
		}
		acts.Respond(w, http.StatusOK, certifyAnswer{Identity: pic})
	}
}

// adopt uses another certificate for the same identity key, and puts it on the admin token. The TLS certificate is
// signed by that key and stays.
func (id *Identity) adopt(ctx context.Context, pic *x509.Certificate) error {
	if err := id.use(pic); err != nil {
		return err
	}
	id.mu.Lock()
	admin, rec, poc := id.admin, id.rec, id.poc
	id.mu.Unlock()
	if admin == nil {
		return nil // it comes there when the token is opened
	}
	if err := identity.Keep(ctx, admin, rec.ownerID(), poc, rec.identityID(), pic); err != nil { // the node's store has it
		id.node.log.Warn("the certificates are not on the admin token", "error", err)
	}
	return nil
}

func (id *Identity) use(pic *x509.Certificate) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	if bytes.Equal(pic.Raw, id.rec.Identity) {
		return nil
	}
	if model.KeyHash(pic) != model.KeyHash(id.pic) {
		return errors.New("the certificate is for another identity key than this node's")
	}
	rec := id.rec
	rec.Identity = pic.Raw
	if err := id.node.saveIdentity(&rec); err != nil {
		return err
	}
	id.rec, id.pic = rec, pic
	if rec.Leaf == nil {
		return nil
	}
	return id.useLeaf(rec.Leaf)
}
