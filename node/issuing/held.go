package issuing

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/pubkey"
)

// A held key is one on this node's token, with what else is there.
type held struct {
	slot    string
	token   *hsm.Token
	objects hsm.Objects
	key     hsm.Key
	chain   []*x509.Certificate // its certificate, and those of the issuers above it; none without a certificate
	missing string              // the issuer whose certificate would come next
}

// find looks a key up on this node's token, by its fingerprint.
func (i *Issuing) find(ctx context.Context, slot, fingerprint string) (held, error) {
	token, err := i.slots.Token(slot)
	if err != nil {
		return held{}, err
	}
	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return held{}, err
	}
	at := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return keyforms.Fingerprint(k) == fingerprint && !identity.IsOwn(k.ID) })
	if at < 0 {
		return held{}, acts.Refuse("%s does not have the key in slot %q: do this on a node that has it", i.h.Name(), slot)
	}
	h := held{slot: slot, token: token, objects: o, key: o.Keys[at]}
	if h.key.Class != hsm.PrivateKey || len(h.key.Public) == 0 {
		return held{}, acts.Refuse("this key cannot have a certificate: it is a secret key, or its public key is not on the token")
	}
	if own := h.own(); own != nil {
		h.chain, h.missing = chainOf(own, h.all(), i.h.Now())
	}
	return h, nil
}

// named is the key as an act names it.
func (h held) named() cluster.ActKey {
	return cluster.ActKey{Fingerprint: keyforms.Fingerprint(h.key), Label: keyforms.Packaged(h.key).Label}
}

// all are the certificates on the token that can be read.
func (h held) all() []*x509.Certificate {
	var list []*x509.Certificate
	for _, c := range h.objects.Certificates {
		if x, err := x509.ParseCertificate(c.DER); err == nil {
			list = append(list, x)
		}
	}
	return list
}

// own is the certificate of the key; of several, the one that is valid for the longest time.
func (h held) own() *x509.Certificate {
	var own *x509.Certificate
	for _, c := range h.beside() {
		if x, err := x509.ParseCertificate(c.DER); err == nil && h.isFor(c.DER) && (own == nil || x.NotAfter.After(own.NotAfter)) {
			own = x
		}
	}
	return own
}

// beside are the certificates with the ID of the key.
func (h held) beside() []hsm.Certificate {
	return slices.DeleteFunc(slices.Clone(h.objects.Certificates), func(c hsm.Certificate) bool { return !bytes.Equal(c.ID, h.key.ID) })
}

func (h held) isFor(der []byte) bool {
	public, err := pubkey.OfCertificate(der)
	return err == nil && bytes.Equal(public.DER(), h.key.Public)
}

// chainOf finds the issuers above a certificate, up to a root. missing is the issuer of the last one, where nobody has its certificate.
func chainOf(c *x509.Certificate, all []*x509.Certificate, now time.Time) (chain []*x509.Certificate, missing string) {
	const most = 10
	for chain = []*x509.Certificate{c}; len(chain) < most; {
		last := chain[len(chain)-1]
		if bytes.Equal(last.RawIssuer, last.RawSubject) {
			return chain, ""
		}
		var issuer *x509.Certificate
		for _, o := range all {
			if bytes.Equal(o.RawSubject, last.RawIssuer) && now.Before(o.NotAfter) && last.CheckSignatureFrom(o) == nil && (issuer == nil || o.NotAfter.After(issuer.NotAfter)) {
				issuer = o
			}
		}
		if issuer == nil {
			return chain, last.Issuer.String()
		}
		chain = append(chain, issuer)
	}
	return chain, ""
}

// store puts a certificate and its issuers on the token, in place of the certificate that the key has.
func (h held) store(ctx context.Context, chain []*x509.Certificate) error {
	own := hsm.Certificate{ID: h.key.ID, Label: h.key.Label, DER: chain[0].Raw}
	a := hsm.Adaptation{Key: h.key, Like: hsm.Incoming{Key: h.key}}
	for _, c := range h.beside() {
		a.Beside = append(a.Beside, c.DER)
		if !bytes.Equal(c.DER, own.DER) && h.isFor(c.DER) {
			a.Replaced, own.Label = append(a.Replaced, c.DER), c.Label // Java names the key by it
		}
	}
	a.Like.Certificates = []hsm.Certificate{own}
	for _, c := range chain[1:] {
		a.Like.Certificates = append(a.Like.Certificates, hsm.Certificate{ID: c.SubjectKeyId, Label: clipped(c.Subject.CommonName, maxCommonName), DER: c.Raw})
	}
	a.Like.PublicStored.Subject = chain[0].RawSubject
	if err := adapt(ctx, h.token, a); err != nil {
		return fmt.Errorf("the certificate was not stored on the token: %w", err)
	}
	return nil
}

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }
