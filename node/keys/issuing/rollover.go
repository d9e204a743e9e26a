// This file rolls a CA or a server over to a new key. The new key's certificate or request starts from the certificate of the old key.
// For a root CA, each key then certifies the other in a link certificate (RFC 4210, section 4.4), so that programs which trust
// only one of the two roots accept what the other has issued.

package issuing

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// withPredecessor returns h with the key that it succeeds, which must be on the same token. It returns h if fingerprint is empty.
func (h tokenKey) withPredecessor(ctx context.Context, fingerprint string) (tokenKey, error) {
	if fingerprint == "" {
		return h, nil
	}
	if len(h.chain) > 0 {
		return h, invalid("the key %s already has a certificate, from which its next one starts: name no other key", h.key.Name())
	}

	old, err := h.node.find(ctx, h.slot, fingerprint)
	if err != nil {
		return h, err
	}
	if len(old.chain) == 0 {
		return h, acts.Refuse("the key %s has no certificate on the token: import its certificate first", old.key.Name())
	}

	h.predecessor = &old
	return h, nil
}

// model returns the key whose current certificate is the basis of h's next one.
func (h tokenKey) model() tokenKey {
	if h.predecessor != nil {
		return *h.predecessor
	}
	return h
}

// forNewKey returns an unsigned copy of a certificate for another key, without what identifies the earlier key or its issuer.
func forNewKey(old *certs.Certificate, publicKey []byte) *certs.Certificate {
	c := blank(old.Subject, publicKey)
	c.Extensions = old.Successor().Extensions.Without(certs.SubjectKeyID, certs.AuthorityKeyID)
	if old.OldRoot() {
		c.Extensions = withProfile(c.Extensions, ForCA, NoLimit)
	}
	return c
}

// draftLink drafts the certificate in which the CA key with a fingerprint certifies the other key of its CA.
func (i *Issuing) draftLink(ctx context.Context, actor model.Actor, slot, fingerprint string, s Signing) (*draft, error) {
	if len(s.Request) > 0 || s.Use != "" || s.Copy {
		return nil, invalid("a link certificate has the contents of the other key's certificate: give no request and no purpose")
	}
	if s.Link == fingerprint {
		return nil, invalid("a link certificate is for the other key of the CA, not for the one that signs it")
	}

	signer, err := i.caKey(ctx, actor, slot, fingerprint)
	if err != nil {
		return nil, err
	}
	other, err := i.caKey(ctx, actor, slot, s.Link)
	if err != nil {
		return nil, err
	}

	current := other.chain[0]
	if !current.Subject.Equal(signer.chain[0].Subject) {
		return nil, acts.Refuse("a link certificate joins two keys of one CA, but the key %s is for %s, and the key %s for %s",
			signer.key.Name(), signer.chain[0].Subject, other.key.Name(), current.Subject)
	}

	now := i.h.Now()
	if now.After(current.NotAfter) {
		return nil, acts.Refuse("the certificate of the key %s expired on %s, so it needs no link", other.key.Name(), day(current.NotAfter))
	}

	d := &draft{cert: forNewKey(current, current.PublicKey), signingKey: signer}
	id := current.Extensions.KeyID() // which the certificates that it has issued name
	if len(id) == 0 {
		id = certs.KeyIDOf(current.PublicKey)
	}
	d.cert.Extensions = d.cert.Extensions.With(certs.NewKeyID(id))

	spec := CertificateSpec{Use: ForCA, Hosts: s.Hosts, Days: s.Days, Terms: s.Terms}
	if spec.Days == 0 {
		d.end = slices.MinFunc([]time.Time{current.NotAfter, signer.chain[0].NotAfter}, time.Time.Compare)
	}
	if err := spec.edit(d.cert, ForCA, NoLimit); err != nil {
		return nil, err
	}
	if err := d.complete(spec, now); err != nil {
		return nil, err
	}
	if weakness := certs.Weakness(current.PublicKey); weakness != "" {
		d.doubt("The key %s is %s. Anyone who breaks it could then certify others in the name of the key %s.", other.key.Name(), weakness, signer.key.Name())
	}

	d.note("This is a link certificate: programs that trust the key %s then accept what the key %s issues. Publish it, and do not import it "+
		"as the certificate of a key.", signer.key.Name(), other.key.Name())
	d.record = acts.Act{Name: "certificate.issue", Detail: "as a link to the key with the fingerprint " + acts.Short(keyforms.Fingerprint(other.key)),
		Kinds: []string{model.UseCA}, Key: signer.actKey()}
	return d, nil
}
