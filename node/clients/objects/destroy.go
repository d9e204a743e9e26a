// This file destroys keys and removes certificates for clients, on all nodes.

package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// remainingNodesTimeout limits the wait for the remaining online nodes, once enough nodes have destroyed a key.
const remainingNodesTimeout = time.Second

func (o *Objects) destroy(ctx context.Context, caller p11client.Caller, r p11client.Destroy) (p11client.Changed, error) {
	if err := checkClass(r.Class); err != nil {
		return p11client.Changed{}, err
	}

	if r.Temporary {
		client, err := o.deps.Clients.Admit(caller, p11client.RightCreate)
		if err == nil && r.Class.Hidden() {
			o.destroyTemporary(client, r.Ref)
		}
		return p11client.Changed{}, err
	}

	client, err := o.deps.Clients.Identify(caller)
	if err != nil {
		return p11client.Changed{}, err
	}

	right := p11client.RightCertificates
	// A client that may destroy keys goes on to destroy their other objects, which must not fail. A client that may remove only
	// certificates is admitted here even for a key: its refusal then comes within changeOrUndo, which protects the key's certificates.
	if client.May(model.RightDelete) || (r.Class.Hidden() && !client.May(model.RightCertificates)) {
		right = p11client.RightDelete
	}
	if client, err = o.deps.Clients.Admit(caller, right); err != nil {
		return p11client.Changed{}, err
	}

	return o.changeOrUndo(ctx, client, r.Request, step{destroys, p11client.Object{Class: r.Class, Ref: r.Ref}}, func(c *change) (plan, error) {
		if r.Class == p11client.PrivateKey && c.keys[r.Ref] != nil {
			o.destroyRequested.add(client.Name, r.Ref)
		}

		switch {
		case r.Class.Hidden() && right != p11client.RightDelete:
			return plan{}, c.missingRight(p11client.RightDelete)
		case r.Class == p11client.Certificate && c.staysWithKey(r.Ref):
			return plan{}, p11client.Errorf(p11client.UseDenied,
				"the certificate stays, because the destruction of its key was just refused: to remove it anyway, try again in a minute")
		case r.Class == p11client.Certificate:
			return c.planRemoveCertificate(r.Ref)
		case c.destroyed(r.Ref):
			return unchanged(), nil
		}

		k, err := c.keyToChange(r.Ref)
		if err != nil || r.Class == p11client.PublicKey { // a public key is removed with its private key
			return unchanged(), err
		}
		return plan{run: func(ctx context.Context, _ string) ([]p11client.Object, error) { return nil, c.destroyKey(ctx, k) }}, nil
	})
}

// staysWithKey reports whether a certificate is in the chain of a key that the client has just failed to destroy. Such a certificate must
// stay: p11tool ignores that failure, and goes on to remove the key's certificates.
func (c *change) staysWithKey(ref string) bool {
	cert := c.certs[ref]
	return cert != nil && slices.ContainsFunc(cert.keys, func(k *key) bool { return c.seesKey(k) && c.o.destroyRequested.has(c.client.Name, k.fingerprint) })
}

// planRemoveCertificate succeeds for a certificate that was removed with its key, because programs destroy the key first.
func (c *change) planRemoveCertificate(ref string) (plan, error) {
	cert := c.certs[ref]
	switch {
	case cert == nil && !c.isComplete() && !c.removedWithKey(ref): // another node may have the certificate
		return plan{}, c.noCertificate(ref)
	case cert == nil || !c.seesCertificate(cert):
		return unchanged(), nil
	case !c.client.May(model.RightCertificates):
		return plan{}, p11client.Errorf(p11client.RightDenied, "the client %s does not have the right %q: "+
			"destroy the private key, which takes its certificates with it", c.client.Name, p11client.RightCertificates)
	}
	return c.planCertificate(cert, false, acts.Act{Name: "certificate.change", Detail: fmt.Sprintf("%s is removed", cert)})
}

// removedWithKey reports whether a certificate belonged to a key that the slot has destroyed.
func (v *clientView) removedWithKey(ref string) bool {
	for _, d := range v.state.Destroyed {
		if d.Slot == v.client.Slot && len(ref) >= model.CertDigestLength && strings.Contains(string(d.Key.Certs), ref[:model.CertDigestLength]) {
			return true
		}
	}
	return false
}

// destroyKey orders the destruction in the same way as a user does. An offline node carries it out when it is back.
func (c *change) destroyKey(ctx context.Context, k *key) error {
	h, _ := c.reportedKey(k.fingerprint)
	if err := c.o.deps.Keys.Destroy(ctx, callers.Unreviewed(c.client.Actor()), c.client.Slot, k.fingerprint, h.Label, ""); err != nil {
		return refusalUnlessApplied(err)
	}

	holders := c.countTokens(c.participants(func(node string) bool { return c.nodeHasKey(node, k.fingerprint) && c.unavailableReason(node) == "" }))
	gone := func(v *clientView, node string) bool { return v.destructionConfirmed(node, k.fingerprint) }
	last, ok := c.await(ctx, min(c.requiredCopies(), holders), c.o.CopyLimit, gone)
	if ok {
		c.await(ctx, holders, remainingNodesTimeout, gone)
		return nil
	}

	var causes []string
	d, _ := last.state.Destruction(c.client.Slot, k.fingerprint)
	for _, node := range last.participants(func(node string) bool { return c.nodeHasKey(node, k.fingerprint) && !gone(last, node) }) {
		causes = append(causes, node+": "+cmp.Or(d.Nodes[node].Problem, "no answer"))
	}
	return fmt.Errorf("the key %s can no longer be used, but its destruction is not confirmed (%s). It is tried again automatically",
		k.Name(), strings.Join(causes, "; "))
}

// destructionConfirmed reports whether a node has proved that it has destroyed a key.
func (v *clientView) destructionConfirmed(node, fingerprint string) bool {
	d, _ := v.state.Destruction(v.client.Slot, fingerprint)
	return !d.Nodes[node].Time.IsZero()
}
