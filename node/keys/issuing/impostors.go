package issuing

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// falseIssuers returns the certificates on the token that only have the name of an issuer in a chain. Programs such as Java choose an issuer
// by its name alone, and a client may have stored such a certificate before any key had that issuer.
func (h tokenKey) falseIssuers(chain []*certs.Certificate) (list []*certs.Certificate) {
	all := h.allCertificates()
	for _, other := range all {
		misleads := func(c *certs.Certificate) bool {
			return c.Issuer.Equal(other.Subject) && !c.SelfIssued() && errors.Is(c.CheckSignature(other), certs.ErrBadSignature)
		}
		if slices.ContainsFunc(chain, misleads) && !among(chain)(other) && !among(list)(other) && !h.needs(other, all) {
			list = append(list, other)
		}
	}
	return list
}

func describeFalseIssuer(c *certs.Certificate) string {
	return fmt.Sprintf("the slot has another certificate with the name of the issuer %s, whose key has not signed this chain (SHA-256 %.16s). "+
		"Programs such as Java may take it for the issuer", c.Subject, c.SHA256())
}

// needs reports whether ca is the certificate of a key of the slot, or is above one. A CA with two keys has such certificates.
func (h tokenKey) needs(ca *certs.Certificate, all []*certs.Certificate) bool {
	return slices.ContainsFunc(ca.WithDescendants(all), func(c *certs.Certificate) bool {
		public, err := pubkey.OfCertificate(c.Raw)
		isOwn := err == nil && slices.ContainsFunc(h.objects.Keys, func(k hsm.Key) bool { return slices.Equal(k.Public, public.DER()) })
		return isOwn || h.neededElsewhere(c)
	})
}

// neededElsewhere reports whether ca is the certificate of a key that only other nodes have, or may have issued that. This node knows only
// the summaries of such certificates, so in doubt ca is needed. The summaries lack intermediate CAs, so each node checks its own token again.
func (h tokenKey) neededElsewhere(ca *certs.Certificate) bool {
	sha256 := ca.SHA256()
	name := ca.Subject.Digest()
	keyID := certs.ShortDigest(ca.Extensions.KeyID())
	needs := func(c model.CertificateSummary) bool {
		isRoot := c.CAName == c.Issuer
		mayBeSameKey := keyID == "" || c.Authority == keyID || (c.Authority == "" && !isRoot)
		return c.SHA256 == sha256 || (c.Issuer == name && mayBeSameKey)
	}

	held := h.node.h.State().Keys[h.slot]
	here := held[h.node.h.Name()].List()
	for _, inventory := range held {
		for fingerprint, key := range inventory.List().All() {
			if !here.Has(fingerprint) && slices.ContainsFunc(key.Summaries.Items(), needs) {
				return true
			}
		}
	}
	return false
}

// removeFalseIssuers records certificates, and removes them from the tokens of all nodes. It must be called within an import.
func (h tokenKey) removeFalseIssuers(ctx context.Context, actor model.Actor, list []*certs.Certificate) error {
	for _, c := range list {
		err := h.node.keep(ctx, h.record(model.KeptFalseIssuer, c.Raw))
		if err == nil {
			err = h.orderOthers(ctx, actor, c.SHA256(), model.CertificateOrder{})
		}
		if err == nil {
			err = h.destroyCertificate(ctx, c)
		}
		if err != nil {
			return fmt.Errorf("the certificate was stored, but the false issuer with the SHA-256 %.16s was not removed: %w", c.SHA256(), err)
		}
	}
	return nil
}

// destroyCertificate removes each object with a certificate from this node's token. It lists the token again, which the import has changed.
func (h tokenKey) destroyCertificate(ctx context.Context, c *certs.Certificate) error {
	objects, err := h.token.Objects(ctx, 0, false)
	if err != nil {
		return err
	}

	for _, stored := range objects.Certificates {
		if slices.Equal(stored.DER, c.Raw) {
			err = errors.Join(err, h.token.Destroy(ctx, stored.Ref))
		}
	}
	return err
}
