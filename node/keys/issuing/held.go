package issuing

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A tokenKey value is a key on this node's token, with the token's objects and the key's certificate chain.
type tokenKey struct {
	node    *Issuing
	slot    string
	token   *hsm.Token
	objects hsm.Objects
	key     hsm.Key
	chain   []*certs.Certificate // its certificate and the verified issuers above it, also expired ones; none without a certificate
	missing string               // the issuer whose certificate would come next
	broken  error                // why a certificate of that name on the token is not the issuer
	onToken []byte               // its certificate there, if the cluster keeps those of this token; it may be an earlier one
	label   string               // the former label of a removed certificate that is being put back

	placeholder *certs.Certificate // set only if the key has no real certificate, and so no chain
	predecessor *tokenKey          // in a rollover, the key from whose certificate its first one starts
}

// refuseAbsent names the key that this node lacks, because an action can involve several keys.
func (i *Issuing) refuseAbsent(slot, fingerprint string) error {
	s := i.h.State()
	me := i.h.Name()
	others := slices.DeleteFunc(holders(s, slot, fingerprint), func(node string) bool { return node == me })
	if len(others) == 0 {
		return acts.Refuse("%s does not have the key in slot %q: do this on a node that has it", me, slot)
	}

	name := cmp.Or(s.Keys[slot][others[0]].List().Get(fingerprint).Label, acts.Short(fingerprint))
	return acts.Refuse("%s does not have the key %s in slot %q: do this on a node that has it, such as %s", me, name, slot, others[0])
}

// find looks a key up on this node's token, by its fingerprint.
func (i *Issuing) find(ctx context.Context, slot, fingerprint string) (tokenKey, error) {
	token, err := i.slots.Token(slot)
	if err != nil {
		return tokenKey{}, err
	}

	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return tokenKey{}, err
	}

	at := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return keyforms.Fingerprint(k) == fingerprint && !identity.IsOwn(k.ID) })
	if at < 0 {
		return tokenKey{}, i.refuseAbsent(slot, fingerprint)
	}

	h := tokenKey{node: i, slot: slot, token: token, objects: o, key: o.Keys[at]}
	if err := checkCertifiable(h.key); err != nil {
		return tokenKey{}, err
	}

	if o.Unkept.Certificates {
		h.onToken = keyforms.OwnCertificate(o, h.key)
		h.objects = keyforms.WithKept(o, i.h.State(), slot)
		h.key = h.objects.Keys[at]
	}

	h.key.Usage &^= coverage.RevokedUsages(i.h.State(), slot, fingerprint) // the token may still have them

	switch own := h.ownCertificate(); {
	case own == nil:
	case own.IsPlaceholder():
		h.placeholder = own
	default:
		chain := h.chainOf(own, nil)
		h.chain = chain.Certificates
		h.broken = chain.Reason
		if !chain.Complete {
			h.missing = chain.Last().Issuer.String()
		}
	}

	return h, nil
}

// checkCertifiable refuses a key whose public key is not known, and says why.
func checkCertifiable(k hsm.Key) error {
	switch {
	case k.Class != hsm.PrivateKey:
		return acts.Refuse("this key cannot have a certificate: it is a secret key")
	case len(k.Public) > 0:
		return nil
	case k.Type == hsm.NumberedMLDSA:
		return acts.Refuse("this key cannot have a certificate: its HSM does not tell its parameter set (CKA_PARAMETER_SET)")
	case k.Unsupported() != "" || (k.Type == pubkey.EC && k.Curve != "" && pubkey.Params(k.Curve) == nil):
		return acts.Refuse("Keyferry neither creates nor imports certificates for %s keys: use the tools of your HSM", k.Kind())
	}
	return acts.Refuse("this key cannot have a certificate: its public key is not on the token. Add it there, with the same ID")
}

// actKey returns the key's identity for an act.
func (h tokenKey) actKey() model.ActKey {
	return model.ActKey{Fingerprint: keyforms.Fingerprint(h.key), Label: keyforms.Packaged(h.key).Label}
}

// allCertificates returns the certificates on the token that can be read.
func (h tokenKey) allCertificates() (list []*certs.Certificate) {
	for _, c := range h.objects.Certificates {
		if x, err := certs.Parse(c.DER); err == nil {
			list = append(list, x)
		}
	}
	return list
}

// ownCertificate returns the certificate of the key; of several, the real one that is valid for the longest time.
func (h tokenKey) ownCertificate() (own *certs.Certificate) {
	for _, c := range h.certificatesWithID() {
		x, err := certs.Parse(c.DER)
		if err != nil || !h.isFor(c.DER) {
			continue
		}
		if own == nil || own.IsPlaceholder() || (!x.IsPlaceholder() && x.NotAfter.After(own.NotAfter)) {
			own = x
		}
	}
	return own
}

// certificatesWithID returns the certificates with the ID of the key.
func (h tokenKey) certificatesWithID() []hsm.Certificate {
	return slices.DeleteFunc(slices.Clone(h.objects.Certificates), func(c hsm.Certificate) bool { return !bytes.Equal(c.ID, h.key.ID) })
}

// isFor reports whether a certificate has the public key of this key.
func (h tokenKey) isFor(der []byte) bool {
	public, err := pubkey.OfCertificate(der)
	return err == nil && bytes.Equal(public.DER(), h.key.Public)
}

// chainOf finds the issuers above c on the token and among others. Where a CA's key is on the token, its current certificate
// comes before copies of earlier ones.
func (h tokenKey) chainOf(c *certs.Certificate, others []*certs.Certificate) certs.Chain {
	keys := map[string][]hsm.Key{}
	for _, k := range h.objects.Keys {
		keys[string(k.ID)] = append(keys[string(k.ID)], k)
	}

	var current []*certs.Certificate
	others = slices.Clip(others)
	for _, stored := range h.objects.Certificates {
		switch x, err := certs.Parse(stored.DER); {
		case err != nil:
		case x.IsCA() && slices.ContainsFunc(keys[string(stored.ID)], func(k hsm.Key) bool { return tokenKey{key: k}.isFor(x.Raw) }):
			current = append(current, x)
		default:
			others = append(others, x)
		}
	}

	return certs.ChainOf(c, current, others, h.node.h.Now().Add(backdate))
}

// store puts a certificate and its issuers on the token, in place of the certificate that the key has. That one is recorded first.
// If the token cannot store them, the cluster keeps them. It must be called within an act.
func (h tokenKey) store(ctx context.Context, chain []*certs.Certificate) error {
	own := hsm.Certificate{ID: h.key.ID, Label: h.alias(), DER: chain[0].Raw}
	a := hsm.Adaptation{Key: h.key, Like: hsm.Incoming{Key: h.key}}
	for _, c := range h.certificatesWithID() {
		a.Beside = append(a.Beside, c.DER)
		if h.isFor(c.DER) && !bytes.Equal(c.DER, own.DER) {
			a.Replaced = append(a.Replaced, c.DER)
		}
	}

	for _, der := range a.Replaced {
		if err := h.node.keepEarlier(ctx, h, der, chain[0]); errors.Is(err, model.Changed) {
			return acts.Refuse("nothing was changed: %w", err)
		} else if err != nil {
			return fmt.Errorf("nothing was changed, because the current certificate could not be kept: %w", err)
		}
	}

	for _, c := range chain[1:] { // first, so that no program finds the certificate without them
		// A program may expect the CA under the names that it has given it.
		if slices.ContainsFunc(h.objects.Certificates, func(o hsm.Certificate) bool { return bytes.Equal(o.DER, c.Raw) }) {
			continue
		}
		a.Like.Certificates = append(a.Like.Certificates, hsm.Certificate{ID: h.issuerID(c), Label: clipped(c.Subject.CommonName(), maxCommonName), DER: c.Raw})
	}

	a.Like.Certificates = append(a.Like.Certificates, own)
	// Programs do without the subject on the public key. It is proposed for the first real certificate, so a placeholder leaves it.
	if lacks, _ := h.token.Lacks(ctx, "C_SetAttributeValue"); !lacks && h.key.PublicStored.Rules&hsm.NotModifiable == 0 && !chain[0].IsPlaceholder() {
		a.Like.PublicStored.Subject = chain[0].Subject
	}

	if h.objects.Unkept.Certificates {
		if err := h.keepCurrent(ctx, chain); err != nil {
			return fmt.Errorf("the certificate was not kept: %w", err)
		}
	} else if err := adapt(ctx, h.token, a); err != nil {
		return fmt.Errorf("the certificate was not stored on the token: %w", err)
	}

	if len(a.Replaced) > 0 && !chain[0].IsPlaceholder() {
		h.node.keepLatest(ctx, h, chain)
	}

	err := h.changePurpose(ctx)
	if !h.has(chain[0]) && !chain[0].IsPlaceholder() {
		h.node.afterStore(ctx, h)
	}
	return err
}

// issuerID returns the ID with which a new issuer is stored: its key identifier, unless it would then become the certificate of
// another key on the token, with none of the checks of an import for that key.
func (h tokenKey) issuerID(c *certs.Certificate) []byte {
	id := c.Extensions.KeyID()
	if slices.ContainsFunc(h.objects.Keys, func(k hsm.Key) bool { return bytes.Equal(k.ID, id) }) {
		sum := sha256.Sum256(c.Raw)
		return sum[:20]
	}
	return id
}

// alias returns the label for the key's certificate. Java names the key by it, so it is that of the certificate before.
func (h tokenKey) alias() string {
	alias := cmp.Or(h.label, h.key.Label)
	for _, c := range h.certificatesWithID() {
		if h.isFor(c.DER) {
			if alias = c.Label; !entries.IsAside(alias) {
				break
			}
		}
	}
	return alias
}

// stored returns the key's current certificate, which may be a placeholder, or nil.
func (h tokenKey) stored() *certs.Certificate {
	if len(h.chain) == 0 {
		return h.placeholder
	}
	return h.chain[0]
}

// has reports whether c is the key's current certificate.
func (h tokenKey) has(c *certs.Certificate) bool {
	return h.stored() != nil && bytes.Equal(h.stored().Raw, c.Raw)
}

// current returns the SHA-256 of the key's certificate, or "".
func (h tokenKey) current() string {
	if h.stored() == nil {
		return ""
	}
	return h.stored().SHA256()
}

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }
