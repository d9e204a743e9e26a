package issuing

import (
	"context"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/keys/certs"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keyforms"
)

// Request creates a certificate request (PKCS #10, DER) that another CA signs. For a renewal, it asks for the subject and the
// extensions of the current certificate.
func (i *Issuing) Request(ctx context.Context, actor cluster.Actor, slot, fingerprint string, w Wanted) ([]byte, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return nil, err
	}
	c, old, err := h.contents(w, NoLimit)
	if err != nil {
		return nil, err
	}
	c.Extensions = c.Extensions.Without(certs.AuthorityKeyID) // which only the issuer can build
	signer, err := keyforms.CertificateSigner(h.token, h.key)
	if err != nil {
		return nil, err
	}
	if c.Algorithm, err = h.algorithm(c.PublicKey, nil); err != nil {
		return nil, acts.Refuse("the key %s cannot sign a request: %v", h.key.Name(), err)
	}
	var request []byte
	act := acts.Act{Actor: actor, Name: "certificate.request", Detail: detail(h.about(), partsOf(c)), Unabridged: true,
		Kinds: []string{h.kindWith(c)}, Key: h.named()}
	err = i.do(ctx, slot, act, func(ctx context.Context) error {
		if request, err = c.Request(signer); err != nil {
			return err
		}
		if old == nil && h.key.PublicObject {
			i.expect(ctx, slot, h.token, h.key, c.Subject)
		}
		return i.keepRequest(ctx, h, request)
	})
	if err != nil {
		return nil, err
	}
	return request, nil
}
