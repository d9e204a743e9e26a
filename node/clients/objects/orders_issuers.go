// This file checks an order to remove a false issuer against this node's token. The node that has given the order does not know the
// intermediate CAs on other tokens, so it may take the root of one for false.

package objects

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// removesFalseIssuer reports whether an order comes from an import, and removes a certificate that belongs to no key.
func (o *Objects) removesFalseIssuer(order model.CertificateOrder) bool {
	byPerson := order.Client == ""
	return byPerson && len(order.DER) == 0 && order.Key == ""
}

// isNeeded reports whether the certificate with the SHA-256 ref is that of a key on the token, or is above one.
func isNeeded(objects hsm.Objects, ref string) bool {
	var all []*certs.Certificate
	for _, stored := range objects.Certificates {
		if c, err := certs.Parse(stored.DER); err == nil {
			all = append(all, c)
		}
	}

	at := slices.IndexFunc(all, func(c *certs.Certificate) bool { return keyforms.Digest(c.Raw) == ref })
	if at < 0 {
		return false
	}

	return slices.ContainsFunc(all[at].WithDescendants(all), func(c *certs.Certificate) bool {
		public, err := pubkey.OfCertificate(c.Raw)
		return err == nil && slices.ContainsFunc(objects.Keys, func(k hsm.Key) bool { return bytes.Equal(k.Public, public.DER()) })
	})
}
