package issuing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/pki/certs"
)

// A Consent confirms an import that has consequences.
type Consent struct {
	Confirm  bool   `json:"confirm,omitempty"`  // proceed even if that changes what the key is for, or breaks what it has issued
	Replaces string `json:"replaces,omitempty"` // SHA-256 of the certificate that the key must have now, or NoCertificate; by default any
}

// NoCertificate is the Consent.Replaces of a key without a certificate.
const NoCertificate = "none"

// Import puts the certificate that a CA has signed on the token, with those of its issuers. They may come in any order, and issuers also
// later. Without a review, an import that needs confirmation is refused with an *Unconfirmed.
func (i *Issuing) Import(ctx context.Context, caller callers.Caller, slot, fingerprint string, file []byte) error {
	return i.ImportWith(ctx, caller, slot, fingerprint, file, Consent{})
}

// ImportWith is Import with the user's consent.
func (i *Issuing) ImportWith(ctx context.Context, caller callers.Caller, slot, fingerprint string, file []byte, consent Consent) error {
	list, err := identity.CertificatesDER(file)
	if err != nil {
		return invalid("%v", err)
	}
	return i.install(ctx, caller, slot, fingerprint, list, consent, false)
}

// PutBack makes an earlier certificate of a key the current one. It is named by its SHA-256, or by the beginning of that.
func (i *Issuing) PutBack(ctx context.Context, caller callers.Caller, slot, fingerprint, sha256 string, consent Consent) error {
	s, err := i.Status(ctx, slot, fingerprint)
	if err != nil {
		return err
	}
	earlier, err := s.findEarlier(sha256)
	if err != nil {
		return err
	}
	list, err := identity.CertificatesDER([]byte(earlier.ChainPEM))
	if err != nil {
		return err
	}
	return i.install(ctx, caller, slot, fingerprint, list, consent, true)
}

// findEarlier is FindKept for the key's earlier certificates. It explains why the others in its history cannot be put back.
func (s Status) findEarlier(sha256 string) (Kept, error) {
	earlier, err := FindKept(s.Earlier, sha256)
	if err == nil {
		return earlier, nil
	}

	other, unknown := FindKept(slices.Concat(s.Issued, s.RemovedIssuers), sha256)
	if unknown != nil {
		return Kept{}, err
	}

	what := "was a false issuer of this key"
	if slices.ContainsFunc(s.Issued, func(k Kept) bool { return k.SHA256 == other.SHA256 }) {
		what = "was issued by this key for another one"
	}
	message := fmt.Sprintf("the certificate of %s %s: name one of this key's earlier certificates", other.Subject, what)
	return Kept{}, acts.Refusing(&model.Error{Code: model.NotFound, Message: message})
}

// FindKept returns the certificate whose SHA-256 begins with some digits.
func FindKept(list []Kept, sha256 string) (Kept, error) {
	const fewest = 8
	digits := strings.ToLower(strings.NewReplacer(":", "", " ", "").Replace(sha256))
	list = slices.DeleteFunc(slices.Clone(list), func(k Kept) bool { return !strings.HasPrefix(k.SHA256, digits) })
	switch {
	case len(digits) < fewest || len(list) > 1:
		return Kept{}, invalid("name the certificate by its SHA-256, or by at least its first %d digits", fewest)
	case len(list) == 0:
		message := fmt.Sprintf("no such certificate with the SHA-256 %.64q is kept for this key: list its certificates again", sha256)
		return Kept{}, acts.Refusing(&model.Error{Code: model.NotFound, Message: message})
	}
	return list[0], nil
}

// install stores certificates from a file or, if earlier is set, from the key's records.
func (i *Issuing) install(ctx context.Context, caller callers.Caller, slot, fingerprint string, list [][]byte, consent Consent, earlier bool) error {
	brought, err := parseUploaded(list)
	if err != nil {
		return err
	}

	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return err
	}
	if seen := strings.ToLower(consent.Replaces); seen != "" && seen != h.current() && (seen != NoCertificate || len(h.chain) > 0) {
		return acts.Refusing(&model.Error{Code: model.Changed,
			Message: "nothing was done: the certificate of the key has changed in the meantime. Check it, then try again"})
	}

	chain, err := h.choose(brought, earlier)
	if err != nil {
		return err
	}

	own := chain[0]
	consequences, err := i.consequences(ctx, h, own, earlier)
	if err != nil {
		return err
	}
	consequences = append(consequences, h.rejections(chain)...)

	outlasting, err := i.outlasting(h, own)
	if err != nil {
		return err
	}

	reviewed := local.Show(caller, append(outlasting, h.review(chain, consequences, consent)...)...)
	if len(consequences) > 0 && !consent.Confirm && !reviewed {
		return i.unconfirmed(h, chain, consequences)
	}

	what := "a certificate from a file was stored"
	about := h.auditDetail()
	if earlier {
		what = "an earlier certificate was put back"
		about = "an earlier certificate is put back " + about
	}
	if i.changesPurpose(slot, fingerprint, h.purposeOf(own)) {
		about += ", which becomes " + purposeNames[h.purposeOf(own)]
	}

	var impostors []*certs.Certificate
	if reviewed || consent.Confirm { // a script must not delete a certificate unknowingly
		impostors = h.falseIssuers(chain)
	}

	act := acts.Act{Caller: caller, Name: "certificate.import", Detail: detail(about, importParts(chain, impostors)), Unabridged: true,
		Kinds: []string{h.purposeOf(own)}, Key: h.actKey()}
	return i.change(ctx, slot, what, act, func(ctx context.Context) error {
		if err := h.storeImported(ctx, caller.Actor, chain); err != nil {
			return err
		}
		return h.removeFalseIssuers(ctx, caller.Actor, impostors)
	})
}

func parseUploaded(list [][]byte) (brought []*certs.Certificate, err error) {
	for n, der := range list {
		c, err := certs.Parse(der)
		if err != nil {
			return nil, invalid("certificate %d of %d in the file is damaged: get the file again from the CA", n+1, len(list))
		}
		brought = append(brought, c)
	}
	return brought, nil
}

// importParts describes an import. Approvals are bound to that, so it names the exact certificates.
func importParts(chain, impostors []*certs.Certificate) []Part {
	own := chain[0]
	parts := slices.Insert(partsOf(own), 2, Part{Name: "SHA-256", Values: []string{own.SHA256()}},
		Part{Name: "Serial number", Values: []string{own.Serial.Text(16)}},
		Part{Name: "Valid until", Values: []string{day(own.NotAfter)}}, Part{Name: "Issuer", Values: []string{own.Issuer.String()}})
	for _, c := range chain[1:] {
		parts = append(parts, Part{Name: "With issuer", Values: []string{c.Subject.String(), "SHA-256 " + c.SHA256()}})
	}
	for _, c := range impostors {
		parts = append(parts, Part{Name: "Removes false issuer", Values: []string{c.Subject.String(), "SHA-256 " + c.SHA256()}})
	}
	return parts
}

// choose returns the key's chain with the imported certificates, which may be issuers only.
func (h tokenKey) choose(brought []*certs.Certificate, earlier bool) ([]*certs.Certificate, error) {
	now := h.node.h.Now()
	early := func(c *certs.Certificate) bool { return c.NotBefore.After(now.Add(backdate)) }
	// Among the certificates for this key, prefer one that is already valid, and then the one that ends last. If an earlier certificate is put
	// back, take the first.
	var own *certs.Certificate
	for _, c := range brought {
		if !h.isFor(c.Raw) || (own != nil && c.IsPlaceholder()) {
			continue
		}
		if own == nil || own.IsPlaceholder() || (!earlier && !early(c) && (early(own) || c.NotAfter.After(own.NotAfter))) {
			own = c
		}
	}

	issuersOnly := own == nil
	// An end entity's certificate, or one from the key's own issuer, shows that the file is the answer to another request.
	foreign := slices.IndexFunc(brought, func(c *certs.Certificate) bool {
		return !h.isAbove(c) && (!c.IsCA() || (len(h.chain) > 0 && c.Issuer.Equal(h.chain[0].Issuer)))
	})

	switch {
	case issuersOnly && (foreign >= 0 || !slices.ContainsFunc(brought, h.isAbove)):
		return nil, acts.Refuse("this certificate is for another key: %s. The key %s needs one that was issued for its own request",
			brought[max(foreign, 0)].Subject, h.key.Name())
	case issuersOnly:
		own = h.chain[0]
	case early(own):
		return nil, acts.Refuse("the certificate is valid only from %s: import it then", own.NotBefore.UTC().Format("2006-01-02 15:04 UTC"))
	}

	if own.IsPlaceholder() { // it has no issuers
		return []*certs.Certificate{own}, nil
	}

	chain := h.chainOf(own, brought)
	if earlier { // the key has had it, so it is not checked again
		return chain.Certificates, nil
	}
	if err := checkChain(chain, brought); err != nil {
		return nil, err
	}
	if issuersOnly && !slices.ContainsFunc(chain.Certificates, func(c *certs.Certificate) bool { return among(brought)(c) && !among(h.chain)(c) }) {
		return nil, h.explainUnusedIssuer(brought[slices.IndexFunc(brought, h.isAbove)])
	}
	return chain.Certificates, nil
}

// among returns a function that reports whether a certificate is in list.
func among(list []*certs.Certificate) func(*certs.Certificate) bool {
	return func(c *certs.Certificate) bool {
		return c != nil && slices.ContainsFunc(list, func(o *certs.Certificate) bool { return slices.Equal(o.Raw, c.Raw) })
	}
}

// indexIssuedBy returns the place in the key's chain of the certificate that names c as its issuer, or -1.
func (h tokenKey) indexIssuedBy(c *certs.Certificate) int {
	return slices.IndexFunc(h.chain, func(o *certs.Certificate) bool { return o.Issuer.Equal(c.Subject) })
}

// isAbove reports whether a certificate in the key's chain names c as its issuer. It checks no signature.
func (h tokenKey) isAbove(c *certs.Certificate) bool { return h.indexIssuedBy(c) >= 0 }

// explainUnusedIssuer says why the certificate of an issuer does not become part of the key's chain.
func (h tokenKey) explainUnusedIssuer(issuer *certs.Certificate) error {
	if among(h.chain)(issuer) {
		return acts.Refuse("nothing was changed: this certificate is for another key, the issuer %s, and is already in the chain of the key %s",
			issuer.Subject, h.key.Name())
	}

	at := h.indexIssuedBy(issuer)
	if err := h.chain[at].CheckIssuer(issuer); err != nil {
		return brokenLink(h.chain[at], err)
	}
	if issuer.NotBefore.After(h.node.h.Now().Add(backdate)) {
		return acts.Refuse("the certificate of the issuer %s is valid only from %s: import it then",
			issuer.Subject, issuer.NotBefore.UTC().Format("2006-01-02 15:04 UTC"))
	}

	return acts.Refuse("nothing was changed: the chain keeps the certificate of %s that is valid until %s, "+
		"because it is valid for longer, is closer to a root, or belongs to the CA's key in this slot. In the last case, import the file for that key",
		issuer.Subject, day(h.chain[min(at+1, len(h.chain)-1)].NotAfter))
}

// checkChain refuses certificates from a file that look like a chain but do not verify.
func checkChain(chain certs.Chain, brought []*certs.Certificate) error {
	last := chain.Last()
	switch {
	case chain.Complete:
	case last.SelfIssued() && among(brought)(last) && (len(chain.Certificates) == 1 || last.LooksSelfSigned()) && !isAlgorithm(chain.Reason):
		return acts.Refuse("the certificate of %s names itself as its issuer, but was not signed by its own key. "+
			"If an earlier key of that CA signed it, add the certificate of that key to the file", last.Subject)
	case among(brought)(chain.Rejected):
		return brokenLink(last, chain.Reason)
	}
	return nil
}

func isAlgorithm(err error) bool {
	_, is := errors.AsType[*certs.AlgorithmError](err)
	return is
}

// brokenLink says why the issuer in a file is not that of c.
func brokenLink(c *certs.Certificate, reason error) error {
	switch {
	case errors.Is(reason, certs.ErrBadSignature):
		return acts.Refuse("the chain is broken: the certificate of %s was not signed by the certificate of its issuer in the file. "+
			"Get the chain again from the CA", c.Subject)
	case isAlgorithm(reason):
		return acts.Refuse("the certificate of %s cannot be verified: %v. "+
			"Have the CA sign it with another algorithm, or import the file without the certificate of %s", c.Subject, reason, c.Issuer)
	}
	return acts.Refuse("the certificate of %s does not match the certificate of its issuer in the file: %v. Get the chain again from the CA", c.Subject, reason)
}
