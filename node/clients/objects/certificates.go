// This file stores, renames and removes certificates, and stores public keys. A certificate changes by an order, which each node
// carries out: see orders.go.

package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

func (o *Objects) store(ctx context.Context, caller p11client.Caller, r p11client.Store) (p11client.Changed, error) {
	client, err := o.deps.Clients.Admit(caller, p11client.RightCertificates)
	if err != nil {
		return p11client.Changed{}, err
	}

	n := names{r.Object.Label, r.Object.ID}
	value := bytes.Clone(r.Object.Value)
	return o.changeOrUndo(ctx, client, r.Request, step{stores, r.Object}, func(c *change) (plan, error) {
		if err := n.check(); err != nil {
			return plan{}, err
		}
		switch r.Object.Class {
		case p11client.Certificate:
			return c.planStoreCertificate(value, n)
		case p11client.PublicKey:
			return c.planStorePublic(value, n)
		}
		return plan{}, p11client.Errorf(p11client.Invalid, "only certificates and public keys can be stored: import a private key in WebConf")
	})
}

// planStorePublic sets the label of a public key, which is part of its private key.
func (c *change) planStorePublic(der []byte, n names) (plan, error) {
	public, err := pubkey.OfInfo(der)
	if err != nil {
		return plan{}, p11client.Errorf(p11client.Invalid, "the public key cannot be read: %v", err)
	}

	fingerprint := keyforms.Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: public.DER()})
	if _, known := c.reportedKey(fingerprint); !known {
		return plan{}, p11client.Errorf(p11client.Invalid,
			"slot %q keeps a public key only with its private key: store a certificate, or use a session object", c.client.Slot)
	}

	k, err := c.keyToChange(fingerprint)
	if err != nil {
		return plan{}, err
	}
	if len(n.id) > 0 && !bytes.Equal(n.id, k.ID) {
		return plan{}, p11client.Errorf(p11client.Invalid, "a public key has the ID of its private key, which is %x", k.ID)
	}

	to := k.names()
	to.public = cmp.Or(n.label, to.public)
	p, err := c.planNames(k, to, acts.Act{Name: "certificate.change", Scope: model.NewScope(nil, k.fingerprint),
		Detail: fmt.Sprintf("the public key of %s is stored as %q", k, hsm.Shown(to.public))})
	run := p.run
	p.run = func(ctx context.Context, act string) ([]p11client.Object, error) {
		objects, err := run(ctx, act)
		return slices.DeleteFunc(objects, func(o p11client.Object) bool { return o.Class != p11client.PublicKey }), err
	}
	return p, err
}

// planStoreCertificate plans to store a certificate under the names n. A slot keeps each certificate once, so storing it again can only
// change its names.
func (c *change) planStoreCertificate(der []byte, n names) (plan, error) {
	if len(der) > model.MaxOrdered {
		return plan{}, p11client.Errorf(p11client.Invalid, "the certificate has %d bytes; at most %d are allowed", len(der), model.MaxOrdered)
	}
	if _, err := pubkey.CertificateNames(der); err != nil {
		return plan{}, p11client.Errorf(p11client.Invalid, "this is not an X.509 certificate in DER")
	}

	to := &certificate{Certificate: hsm.Certificate{ID: n.id, Label: n.label, DER: der}, ref: keyforms.Digest(der)}
	to.certifies = keyforms.Certified(to.Certificate)
	if k := c.keys[to.certifies]; c.keepsID(k, n.id) {
		n.id = k.ID
		to.ID = k.ID
	}

	if have := c.certs[to.ref]; have != nil {
		_, pending := c.inventories()[c.node].Orders[to.ref]
		switch same := have.Label == n.label && bytes.Equal(have.ID, n.id); {
		case !c.seesCertificate(have):
			return plan{}, p11client.Errorf(p11client.KeyDenied, "the certificate belongs to a key that the client %s may not use", c.client.Name)
		case same && !pending:
			return unchanged(have.object()), nil
		// Other names are accepted only if they attach the certificate to its key, to which it is not attached yet.
		case !same && (c.owner(to) == nil || c.owner(have) != nil):
			return plan{}, p11client.Errorf(p11client.Conflict,
				"the slot has this certificate already, as %s, and keeps each one once: rename or remove it", names{have.Label, have.ID})
		}
	}

	return c.planCertificate(to, true, acts.Act{Name: "certificate.change", Detail: fmt.Sprintf("%s is stored as %s", to, n)})
}

func (c *change) planRenameCertificate(ref string, n names) (plan, error) {
	have := c.certs[ref]
	switch {
	case have == nil || !c.seesCertificate(have):
		return plan{}, c.noCertificate(ref)
	case have.Label == n.label && bytes.Equal(have.ID, n.id):
		return unchanged(have.object()), nil
	case len(have.DER) > model.MaxOrdered:
		return plan{}, p11client.Errorf(p11client.Invalid, "a certificate of more than %d bytes cannot be renamed", model.MaxOrdered)
	}
	to := *have
	to.Label = n.label
	to.ID = n.id
	return c.planCertificate(&to, true, acts.Act{Name: "key.rename", Detail: fmt.Sprintf("%s becomes %s", have, n)})
}

func (c *change) noCertificate(ref string) error {
	return p11client.Errorf(p11client.NoKey, "%s does not have the certificate %q in slot %q", c.node, acts.Short(ref), c.client.Slot)
}

func (c *certificate) String() string {
	return fmt.Sprintf("the certificate with SHA-256 %s (%s)", c.ref, keyforms.HeldCertificate(c.Certificate).Subject)
}

// neededElsewhere reports whether another node uses the certificate for a key that the client may not use, while this token lacks that key
// or does not use the certificate for it. The order would reach the other node, but is checked only against this node's token.
func (v *clientView) neededElsewhere(ref string) bool {
	for _, inv := range v.inventories() {
		for fingerprint, h := range inv.List().All() {
			if !strings.Contains(string(h.Certs), ref[:model.CertDigestLength]) || v.destroyed(fingerprint) || v.mayUse(h) {
				continue
			}
			if k := v.keys[fingerprint]; k == nil || !slices.ContainsFunc(k.certs, func(c *certificate) bool { return c.ref == ref }) {
				return true
			}
		}
	}
	return false
}

// planCertificate plans to store a certificate under its names, or to remove it, on all nodes.
func (c *change) planCertificate(cert *certificate, store bool, act acts.Act) (plan, error) {
	if c.tokenObjects.Unkept.Certificates {
		return plan{}, p11client.Errorf(p11client.Unsupported,
			"the device of slot %q on %s stores no certificates for programs: import them in WebConf", c.client.Slot, c.node)
	}
	if c.neededElsewhere(cert.ref) {
		return plan{}, p11client.Errorf(p11client.KeyDenied, "this would change the certificates of a key that the client %s may not use", c.client.Name)
	}

	var order model.CertificateOrder
	var own *key // the key that cert certifies, or else an affected key with the ID of cert
	if _, known := c.reportedKey(cert.certifies); known && !c.destroyed(cert.certifies) {
		var err error
		if own, err = c.keyToChange(cert.certifies); err != nil {
			return plan{}, err
		}
	}

	n := names{cert.Label, cert.ID}
	if store {
		order = model.CertificateOrder{DER: cert.DER, ID: cert.ID, Label: []byte(cert.Label), Adds: !c.anyNodeHasCertificate(cert.ref)}
	}

	after := c.reindex(withOrders(c.objects, map[string]model.CertificateOrder{cert.ref: order}))
	effects, err := c.checkEffects(after)
	if err != nil {
		return plan{}, err
	}

	if own == nil {
		if own, err = c.affectedKeyWithID(effects, cert.ID); err != nil {
			return plan{}, err
		}
	}

	want := n.record("")
	was := model.Held{}
	if own != nil {
		was = own.record()
		order.Key = own.fingerprint
	} else {
		want.Class = "" // only key pairs may share a label, so a certificate without a key may not
	}

	if err := c.checkNamesFree(want, was); store && err != nil { // programs would mistake it for another key's certificate
		return plan{}, err
	}

	// A change that gives a key a certificate or another purpose must be authorized as the import of a certificate.
	list := actList{act}
	if own != nil && store {
		if list, err = c.actsForCertificate(after.keys[own.fingerprint], cert, act); err != nil {
			return plan{}, err
		}
	} else if i := slices.IndexFunc(effects, func(e effect) bool { return e.purpose != e.was }); i >= 0 {
		list = append(list, certificateImportAct(effects[i].key, effects[i].purpose, act.Detail))
	}

	keep, err := c.historyRecord(cert, own, store)
	if err != nil {
		return plan{}, err
	}

	return plan{list, n.claims(cert.ref, order.Key), n, func(ctx context.Context, act string) ([]p11client.Object, error) {
		if err := c.orderCertificate(ctx, act, cert.ref, order, keep); err != nil || !store {
			return nil, err
		}
		return []p11client.Object{cert.object()}, nil
	}}, nil
}

// affectedKeyWithID returns the first key among effects that has an ID, or nil. It fails if the client may not change that key.
func (c *change) affectedKeyWithID(effects []effect, id []byte) (*key, error) {
	for _, e := range effects {
		if len(id) > 0 && bytes.Equal(e.key.ID, id) {
			return c.keyToChange(e.key.fingerprint)
		}
	}
	return nil, nil
}

// historyRecord returns the record for the history of the key own, if cert is taken from that key by a removal or by another ID.
// Otherwise it returns nil.
func (c *change) historyRecord(cert *certificate, own *key, store bool) (*model.RemovedCertificate, error) {
	have := c.certs[cert.ref]
	taken := own != nil && own.fingerprint == cert.certifies && (!store || c.detaches(have, cert))
	if !taken {
		return nil, nil
	}

	if len(have.DER) > model.MaxKeptSize {
		return nil, p11client.Errorf(p11client.Invalid, "a certificate of more than %d bytes cannot be kept in the key's history, "+
			"so only the tools of the HSM can remove it", model.MaxKeptSize)
	}
	return c.o.deps.History.Removed(c.objects, have.Certificate), nil
}

// detaches reports whether a certificate gets another ID, which is not that of its key.
func (c *change) detaches(from, to *certificate) bool {
	return from != nil && !bytes.Equal(from.ID, to.ID) && c.owner(to) == nil
}

// actsForCertificate returns the acts that store a certificate for a key. Java stores it under the key's future ID, so a certificate with
// another ID is checked as if the key had it.
func (c *change) actsForCertificate(k *key, cert *certificate, act acts.Act) (actList, error) {
	e := effect{key: k, was: c.state.KeyKind(c.client.Slot, k.fingerprint)}
	if !bytes.Equal(cert.ID, k.ID) {
		with := *k
		with.storedCerts = append(slices.Clip(k.storedCerts), hsm.Certificate{ID: k.ID, DER: cert.DER})
		e.key = &with
	}

	e.purpose = c.purposeOf(e.key, e.was)
	imports := certificateImportAct(k, e.purpose, fmt.Sprintf("%s, for %s", act.Detail, k))
	switch {
	case act.Name == "certificate.change":
		return actList{imports}, c.checkPurpose(e)
	case e.purpose != e.was:
		return actList{act, imports}, c.checkPurpose(e)
	}
	return actList{act}, nil
}

// orderCertificate makes the nodes carry out a certificate order. The order is replicated, so nothing is lost if some nodes can only do so
// later. keep is the certificate that the order takes from its key, or nil. It is recorded in the key's history first.
func (c *change) orderCertificate(ctx context.Context, act, ref string, order model.CertificateOrder, keep *model.RemovedCertificate) error {
	nodes := c.participants(func(node string) bool { return c.acceptsChanges(node, c.node) })
	command := &commands.OrderCertificate{Act: act, Slot: c.client.Slot, Nodes: nodes, SHA256: ref, Order: order, Keep: keep}
	index, err := c.o.h.Cluster.Apply(ctx, command, c.o.h.Self())
	if err != nil {
		return refusalUnlessApplied(err)
	}

	counts := func(v *clientView, node string) bool {
		return slices.Contains(nodes, node) && (order.Key == "" || v.nodeHasKey(node, order.Key))
	}

	available := func(node string) bool { return counts(c.clientView, node) && c.unavailableReason(node) == "" }
	need := min(c.requiredCopies(), c.countTokens(c.participants(available)))
	last, ok := c.await(ctx, need, c.o.CopyLimit, func(v *clientView, node string) bool {
		return counts(v, node) && v.inventories()[node].Orders[ref].Index != index
	})

	// If another node refuses a new certificate (see recheck.go), the cluster replaces the order by a later one that removes the
	// certificate, and that belongs to no client.
	if now := last.inventories()[c.node].Orders[ref]; order.Adds && now.Index > index && len(now.DER) == 0 && now.Client == "" {
		return acts.Refusing(p11client.Errorf(p11client.KeyDenied,
			"on another node, this would change the certificates of a key that the client %s may not use", c.client.Name))
	}

	if !ok {
		late := last.participants(func(node string) bool { return last.inventories()[node].Orders[ref].Index == index })
		return fmt.Errorf("the change of the certificate is recorded, but was not carried out on %s within %s: see the audit log. "+
			"It is tried again automatically", coverage.ListOf(late), c.o.CopyLimit)
	}
	return nil
}

// refusalUnlessApplied marks the error of a command as a refusal, unless the command may have been applied.
func refusalUnlessApplied(err error) error {
	if errors.Is(err, model.Uncertain) || errors.Is(err, model.Behind) {
		return err
	}
	return acts.Refusing(err)
}
