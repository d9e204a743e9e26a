package issuing

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/certs"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keyforms"
)

// next proposes what a certificate contains: the same as the one before, or the subject that was written to the token.
func (h held) next() Wanted {
	if len(h.chain) > 0 {
		return wantedBy(standard(h.chain[0]))
	}
	w := Wanted{Name: clipped(hsm.Shown(h.key.Label), maxCommonName)}
	if n, err := subjectOf(h.key.PublicStored.Subject); err == nil && n.CommonName != "" {
		w = wantedIn(n)
	}
	w.Use = ForCA
	return w
}

// nameServer calls a server by its first host where only the label of its key was proposed: CAs reject a name that is no host.
func (w *Wanted) nameServer(h held) {
	if w.Use == ForTLS && len(h.chain) == 0 && w.Name == clipped(hsm.Shown(h.key.Label), maxCommonName) {
		w.Name = clipped(w.Hosts[0], maxCommonName)
	}
}

// An Order says which certificate a key is to get, and from whom.
type Order struct {
	Wanted
	IssuerSlot string `json:"issuer_slot,omitempty"` // of a CA key on this node; without one the key signs its own certificate
	IssuerKey  string `json:"issuer_key,omitempty"`  // its fingerprint
	Replaces   string `json:"replaces,omitempty"`    // SHA-256 of the certificate that the key has, so that none is replaced unseen
}

// Issue signs a certificate for a key and puts it on the token.
func (i *Issuing) Issue(ctx context.Context, actor cluster.Actor, slot, fingerprint string, o Order) error {
	if err := o.clean(); err != nil {
		return err
	}
	if o.Use == ForOCSP && o.IssuerKey == "" {
		return fieldError{"use", invalid("the certificate of an OCSP responder has to be signed by the CA whose certificates it answers for: choose that CA key, or create a request")}
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return err
	}
	o.nameServer(h)
	if len(h.chain) > 0 && h.current() != strings.ToLower(o.Replaces) {
		return acts.Refusing(&cluster.Error{Code: cluster.Changed, Message: fmt.Sprintf("nothing was done: the key already has a certificate, valid until %s. Check it first, then replace it", day(h.chain[0].NotAfter))})
	}
	if node := i.certifiedOn(slot, fingerprint); len(h.chain) == 0 && node != "" {
		return acts.Refusing(&cluster.Error{Code: cluster.Changed, Message: fmt.Sprintf("nothing was done: the key already has a certificate on %s. If it does not arrive here in a moment, import it", node)})
	}
	public, err := h.key.PublicKey()
	if err != nil {
		return acts.Refuse("no certificates can be created for keys of the type %s", h.key.Kind())
	}
	now := i.h.Now()
	t, err := o.template(public, now)
	if err != nil {
		return err
	}
	by, issuer, above, who, signs := h, t, []*certs.Certificate(nil), "itself", ""
	if o.IssuerKey != "" {
		if by, err = i.issuer(ctx, actor, o, t, now); err != nil {
			return err
		}
		issuer, above, who, signs = standard(by.chain[0]), by.chain, fmt.Sprintf("key %q in slot %q", by.key.Name(), by.slot), by.slot
	}
	signer, err := keyforms.Signer(by.token, by.key)
	if err != nil {
		return err
	}
	// Where others approve this, it is the same act when it is repeated the next day, and for no other key.
	detail := fmt.Sprintf("for key %q (fingerprint %s): subject %s, %s, valid for %s, signed by %s", h.key.Name(), keyforms.Fingerprint(h.key), t.Subject, o.Use, acts.Plural(o.Days, "day"), who)
	return i.change(ctx, slot, "a certificate was created", acts.Act{Actor: actor, Name: "certificate.issue", Detail: detail, Kinds: []string{kindOfUse(o.Use)}, Key: h.named(), Signer: signs}, func(ctx context.Context) error {
		c, err := signed(t, issuer, public, signer)
		if err != nil {
			return err
		}
		return h.store(ctx, append([]*certs.Certificate{c}, above...))
	})
}

// certifiedOn is another node on which a key has a certificate: somebody may have created it there a moment ago.
func (i *Issuing) certifiedOn(slot, fingerprint string) string {
	held := i.h.State().Keys[slot]
	for _, node := range slices.Sorted(maps.Keys(held)) {
		if node != i.h.Name() && held[node].Keys[fingerprint].Certificates > 0 {
			return node
		}
	}
	return ""
}

// issuer finds the CA key that an order names, and holds the certificate to what the CA may certify.
func (i *Issuing) issuer(ctx context.Context, actor cluster.Actor, o Order, t *x509.Certificate, now time.Time) (held, error) {
	if err := cluster.Authorize(i.h.State(), actor, i.h.Name(), cluster.MayManageKeys, o.IssuerSlot); err != nil {
		return held{}, err
	}
	by, err := i.find(ctx, o.IssuerSlot, o.IssuerKey)
	if err != nil {
		return held{}, err
	}
	switch {
	case len(by.chain) == 0 || !by.chain[0].IsCA():
		return held{}, acts.Refuse("the key %q has no CA certificate, so it cannot sign others", by.key.Name())
	case now.After(by.chain[0].NotAfter):
		return held{}, acts.Refuse("the certificate of the CA key %q expired on %s: renew it first", by.key.Name(), day(by.chain[0].NotAfter))
	case o.Use == ForCA && by.chain[0].Extensions.PathLength() == 0:
		return held{}, acts.Refuse("the CA key %q is itself an intermediate CA that may not certify other CAs: choose the root", by.key.Name())
	}
	if t.NotAfter.After(by.chain[0].NotAfter) {
		t.NotAfter = by.chain[0].NotAfter
	}
	t.MaxPathLenZero = t.IsCA
	return by, nil
}

// Request creates a certificate request (PKCS #10, DER) that another CA signs. The token remembers the subject.
func (i *Issuing) Request(ctx context.Context, actor cluster.Actor, slot, fingerprint string, w Wanted) ([]byte, error) {
	w.Days = 0 // the CA decides
	if err := w.clean(); err != nil {
		return nil, err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return nil, err
	}
	w.nameServer(h)
	signer, err := keyforms.Signer(h.token, h.key)
	if err != nil {
		return nil, err
	}
	var request []byte
	detail := fmt.Sprintf("for key %q (fingerprint %s): subject %s, %s", h.key.Name(), acts.Short(fingerprint), w.subject(), w.Use)
	err = i.do(ctx, slot, acts.Act{Actor: actor, Name: "certificate.request", Detail: detail, Kinds: []string{kindOfUse(w.Use)}, Key: h.named()}, func(ctx context.Context) error {
		if request, err = w.request(signer, i.h.Now()); err == nil && len(h.chain) == 0 && h.key.PublicObject {
			i.expect(ctx, h.token, h.key, w.subject())
		}
		if err != nil {
			return err
		}
		return i.keepRequest(ctx, h, request)
	})
	return request, err
}

func (w Wanted) request(signer crypto.Signer, now time.Time) ([]byte, error) {
	t, err := w.template(signer.Public(), now)
	if err != nil {
		return nil, err
	}
	asked, err := extensions(t)
	if err != nil {
		return nil, err
	}
	return x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: t.Subject, ExtraExtensions: asked}, signer)
}
