package webconf

import (
	"crypto/x509"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node"
)

func apiIdentity(c *call) (node.Identities, error) { return c.m.Identities(), nil }

func apiMakeTrust(c *call, _ struct{}) (nothing, error) { return nothing{}, c.setTrust(true) }

func apiRemoveTrust(c *call) (nothing, error) { return nothing{}, c.setTrust(false) }

func (c *call) setTrust(trust bool) error {
	return c.m.Trust.Set(c.Request().Context(), c.actor, c.Param("trusting"), c.Param("trusted"), trust)
}

// apiRenewIdentity has the identity of this node certified anew, for the same key or for a new one: by the owner key
// in the cluster, or with a certificate that is brought, in PEM.
func apiRenewIdentity(c *call, q struct {
	Identity string `json:"identity,omitempty"`
	NewKey   bool   `json:"new_key,omitempty"`
}) (node.Identities, error) {
	chain, err := broughtCertificates(q.Identity)
	if err != nil {
		return node.Identities{}, httperr.Invalid("%v", err)
	}
	renew := c.m.RenewIdentity
	if q.NewKey {
		renew = c.m.ReplaceIdentityKey
	}
	err = renew(c.Request().Context(), c.actor, chain.first())
	return c.m.Identities(), err
}

// apiReplaceOwner begins to put the cluster under another owner: a key that is made here, or one whose certificate is
// brought, in PEM.
func apiReplaceOwner(c *call, q struct {
	Owner string `json:"owner,omitempty"`
}) (node.Identities, error) {
	chain, err := broughtCertificates(q.Owner)
	if err != nil {
		return node.Identities{}, httperr.Invalid("%v", err)
	}
	err = c.m.ReplaceOwner(c.Request().Context(), c.actor, chain.last())
	return c.m.Identities(), err
}

// certificates are those that somebody brings: of a node, an owner, or both in this order.
type certificates []*x509.Certificate

func (c certificates) first() *x509.Certificate {
	if len(c) == 0 {
		return nil
	}
	return c[0]
}

func (c certificates) last() *x509.Certificate {
	if len(c) == 0 {
		return nil
	}
	return c[len(c)-1]
}

// broughtCertificates are those in a text; none where there is no text.
func broughtCertificates(text string) (certificates, error) {
	if text == "" {
		return nil, nil
	}
	return identity.DecodeChain([]byte(text))
}
