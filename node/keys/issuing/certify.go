package issuing

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// An CertifyRequest specifies a certificate for a key, and its issuer. Without an issuer, the first certificate is self-signed and a renewal
// has the same issuer as before.
type CertifyRequest struct {
	CertificateSpec
	IssuerSlot string `json:"issuer_slot,omitempty"` // the slot of the CA key that signs, on this node
	IssuerKey  string `json:"issuer_key,omitempty"`  // the fingerprint of the CA key that signs
	SelfSigned bool   `json:"self_signed,omitempty"` // sign with the key itself, even if a CA signed the current certificate
	// Serial is KeepSerial or NewSerial, for the serial number in a renewal. By default it is new, unless issued certificates are
	// known to name it.
	Serial   string `json:"serial,omitempty"`
	Replaces string `json:"replaces,omitempty"` // SHA-256 of the key's current certificate, so that none is replaced by accident
	Planned  string `json:"planned,omitempty"`  // the digest from a preview, so that nothing else is signed

	// Placeholder asks for a certificate that only lets programs such as Java find the key. It is unsigned, does not expire, and leaves the
	// purpose of the key as it is. Of the contents, only common_name can be set. A real certificate replaces it like a first one.
	Placeholder bool `json:"placeholder,omitempty"`
}

// Certified is the status of a key that has just got a certificate.
type Certified struct {
	Status
	Remarks
}

// Preview returns what Certify would sign.
func (i *Issuing) Preview(ctx context.Context, caller callers.Caller, slot, fingerprint string, o CertifyRequest) (Plan, error) {
	if o.Placeholder {
		return i.previewPlaceholder(ctx, caller, slot, fingerprint, o)
	}

	_, d, err := i.draftOrder(ctx, caller.Actor, slot, fingerprint, o)
	if err != nil {
		return Plan{}, err
	}
	return i.preview(caller, slot, d)
}

// Issue is Certify without the plan.
func (i *Issuing) Issue(ctx context.Context, caller callers.Caller, slot, fingerprint string, o CertifyRequest) error {
	_, err := i.Certify(ctx, caller, slot, fingerprint, o)
	return err
}

// Certify signs a certificate for a key and puts it on the token. It returns the plan that it carried out.
func (i *Issuing) Certify(ctx context.Context, caller callers.Caller, slot, fingerprint string, o CertifyRequest) (Plan, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if o.Placeholder {
		return i.createPlaceholder(ctx, caller, slot, fingerprint, o)
	}

	h, d, err := i.draftOrder(ctx, caller.Actor, slot, fingerprint, o)
	if err != nil {
		return Plan{}, err
	}

	act, err := d.act(caller, o.Planned)
	if err != nil {
		return Plan{}, err
	}

	if err := d.checkConfirmed(o.Terms, o.Planned); err != nil {
		return Plan{}, err
	}

	if len(h.chain) == 0 { // so that two nodes do not both give the key its first certificate
		act.Reserves = []string{keyforms.Claim(fingerprint)}
	}

	return d.plan(), i.change(ctx, slot, "a certificate was created", act, func(ctx context.Context) error {
		if err := i.checkReplaces(h, o.Replaces); err != nil { // again, because another node may have finished meanwhile
			return err
		}

		chain, err := d.sign()
		if err != nil {
			return err
		}
		if !d.self {
			if err := i.keepIssued(ctx, d.signingKey, chain[0]); err != nil {
				return fmt.Errorf("the certificate was discarded, because it could not be recorded: %w", err)
			}
		}
		if err := h.store(ctx, chain); err != nil {
			return fmt.Errorf("%w; it was signed with %s", err, d.outcome())
		}
		return nil
	})
}

// auditDetail returns the start of the detail of an act on the key.
func (h tokenKey) auditDetail() string {
	return fmt.Sprintf("for key %s, fingerprint %s", h.key.Name(), acts.Short(h.actKey().Fingerprint))
}

// draftOrder checks an order, and returns the key and the unsigned certificate for it.
func (i *Issuing) draftOrder(ctx context.Context, actor model.Actor, slot, fingerprint string, o CertifyRequest) (tokenKey, *draft, error) {
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return h, nil, err
	}
	if h, err = h.withPredecessor(ctx, o.Like); err != nil {
		return h, nil, err
	}
	if o.SelfSigned && o.IssuerKey != "" {
		return h, nil, fieldError{"signer", invalid("a certificate is either self-signed or signed by a CA key: choose one")}
	}

	// The key signs itself on request, or if no issuer is named and it has either no certificate or a self-signed one.
	model := h.model()
	wasRoot := len(model.chain) == 0 || model.chain[0].SelfSigned()
	d := &draft{signingKey: h, self: o.SelfSigned || o.IssuerKey == fingerprint || (o.IssuerKey == "" && wasRoot)}
	pathLength := 0
	if d.self {
		pathLength = NoLimit
	}

	if o.CertificateSpec, err = h.withDefaults(o.CertificateSpec, d.self); err != nil {
		return h, nil, err
	}
	if d.cert, d.old, err = h.contents(o.CertificateSpec, pathLength); err != nil {
		return h, nil, err
	}
	if err := d.checkSubordinate(o.CertificateSpec, model); err != nil {
		return h, nil, err
	}
	if err := d.checkUse(h); err != nil {
		return h, nil, err
	}
	if err := i.checkReplaces(h, o.Replaces); err != nil {
		return h, nil, err
	}

	if !d.self && o.IssuerKey == "" {
		d.signingKey, err = i.earlierIssuer(ctx, actor, model)
	} else if !d.self {
		d.signingKey, err = i.caKey(ctx, actor, o.IssuerSlot, o.IssuerKey)
	}
	if err != nil {
		return h, nil, err
	}
	if !d.self && d.cert.OldRoot() { // under another CA it needs the CA extensions
		d.cert.Extensions = withProfile(d.cert.Extensions, ForCA, NoLimit)
	}
	// A renewal gains no key identifier, unless the key becomes a CA.
	if !d.cert.Extensions.Has(certs.SubjectKeyID) && (d.old == nil || (d.cert.IsCA() && !d.old.IsCA())) {
		d.cert.Extensions = d.cert.Extensions.With(certs.NewKeyID(certs.KeyIDOf(d.cert.PublicKey)))
	}

	if err := d.chooseSerial(o.Serial, h.allCertificates()); err != nil {
		return h, nil, err
	}
	if h.predecessor != nil && o.Days == 0 && useOf(d.cert) == useOf(model.chain[0]) && d.self == wasRoot {
		o.Days = min(maxDays, wantedBy(model.chain[0]).Days)
	}
	if err := d.complete(o.CertificateSpec, i.h.Now()); err != nil {
		return h, nil, err
	}
	if d.old != nil {
		d.explainRenewal()
	}
	d.doubtCountry(model)
	if len(model.chain) > 0 {
		d.doubtAddresses(model.chain[0])
	}
	if problem := javaProblem(d.cert); problem != "" {
		d.doubt("%s.", problem)
	}

	d.record = acts.Act{Name: "certificate.issue", Detail: h.auditDetail(), Kinds: []string{h.kindWith(d.cert)}, Key: h.actKey()}
	if !d.self {
		d.record.Signer = d.signingKey.slot
	}
	return h, d, nil
}

// checkUse refuses a certificate for the key h that cannot serve its purpose, or that would change the purpose of a CA key unnoticed.
func (d *draft) checkUse(h tokenKey) error {
	// A responder's certificate may be self-signed only if it renews one that already was.
	if d.self && useOf(d.cert) == ForOCSP && !(d.sameIssuer() && useOf(d.old) == ForOCSP) {
		return fieldError{"use", invalid("the certificate of an OCSP responder has to be signed by the CA whose certificates it answers for: " +
			"choose that CA key, or create a request")}
	}

	if d.old != nil && useOf(d.cert) == useOf(d.old) && h.purpose() == model.UseCA && h.kindWith(d.cert) != model.UseCA {
		// A program has stored that certificate. Renewing it must not give the key to the clients for other purposes.
		return fieldError{"use", invalid("the key is a CA key, but its current certificate is not that of a CA: choose the purpose CA, " +
			"or first change the purpose of the key (\"keyferry keys purpose\")")}
	}
	return nil
}

// checkReplaces refuses to replace a certificate that the author of an order has not seen.
func (i *Issuing) checkReplaces(h tokenKey, seen string) error {
	changed := func(format string, args ...any) error {
		return acts.Refusing(&model.Error{Code: model.Changed, Message: "nothing was done: " + fmt.Sprintf(format, args...)})
	}
	if len(h.chain) > 0 {
		if h.chain[0].SHA256() != strings.ToLower(seen) {
			return changed("the key already has a certificate, valid until %s. Check it first, then replace it", day(h.chain[0].NotAfter))
		}
		return nil
	}
	if node := h.certifiedOn(); node != "" {
		return changed("the key already has a certificate on %s. If it does not arrive here in a moment, import it", node)
	}
	return nil
}

// certifiedOn returns another node on which the key has a certificate, which may be too new to have been copied here. The placeholder that
// this node has too does not count, and neither does the certificate of another key.
func (h tokenKey) certifiedOn() string {
	var known model.Certs
	if h.placeholder != nil {
		known = keyforms.Certs([]hsm.Certificate{{DER: h.placeholder.Raw}})
	}

	held := h.node.h.State().Keys[h.slot]
	for _, node := range slices.Sorted(maps.Keys(held)) {
		other := held[node].List().Get(keyforms.Fingerprint(h.key))
		summaries := other.Summaries.Items() // its own come first
		if len(summaries) > 0 && summaries[0].Foreign {
			continue
		}
		if node != h.node.h.Name() && other.Certificates > 0 && (known == "" || other.Certs != known) {
			return node
		}
	}
	return ""
}

// caKey finds a key with which the actor may certify others.
func (i *Issuing) caKey(ctx context.Context, actor model.Actor, slot, fingerprint string) (tokenKey, error) {
	if err := state.Authorize(i.h.State(), actor, i.h.Name(), model.MayManageKeys, slot); err != nil {
		return tokenKey{}, err
	}
	by, err := i.find(ctx, slot, fingerprint)
	if err == nil && (len(by.chain) == 0 || !by.chain[0].IsCA()) {
		err = acts.Refuse("the key %s has no CA certificate, so it cannot sign others", by.key.Name())
	}
	return by, err
}

// Request creates a certificate request (PKCS #10, DER) that another CA signs. For a renewal, it asks for the subject and the
// extensions of the current certificate.
func (i *Issuing) Request(ctx context.Context, caller callers.Caller, slot, fingerprint string, spec CertificateSpec) ([]byte, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return nil, err
	}

	if h, err = h.withPredecessor(ctx, spec.Like); err != nil {
		return nil, err
	}

	if spec, err = h.withDefaults(spec, false); err != nil {
		return nil, err
	}

	c, old, err := h.contents(spec, NoLimit)
	if err != nil {
		return nil, err
	}

	if err := i.checkNotCompromised(h.slot, fingerprintIn(c)); err != nil {
		return nil, err
	}

	d := &draft{cert: c, old: old}
	d.doubtCountry(h.model())
	if old != nil && old.IsCA() {
		d.doubtIncompatible()
	}
	if err := d.checkConfirmed(spec.Terms, ""); err != nil {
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
	act := acts.Act{Caller: caller, Name: "certificate.request", Detail: detail(h.auditDetail(), partsOf(c)), Unabridged: true,
		Kinds: []string{h.kindWith(c)}, Key: h.actKey()}
	err = i.do(ctx, slot, act, func(ctx context.Context) error {
		if request, err = c.Request(signer); err != nil {
			return err
		}
		if h.stored() == nil && h.key.PublicObject {
			i.markAwaitingCertificate(ctx, slot, h.token, h.key, c.Subject)
		}
		return i.keepRequest(ctx, h, request)
	})
	if err != nil {
		return nil, err
	}
	return request, nil
}
