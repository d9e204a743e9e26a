package issuing

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// Importing a certificate can change the purpose of a key, or invalidate what a CA has issued. This file finds such consequences. People
// confirm them in the review. A request without a review is refused with an Unconfirmed error, unless it has Consent.Confirm.

// Unconfirmed is the error for an import that a script has to confirm.
type Unconfirmed struct {
	Before       *Certificate // nil where the key has none on this node
	After        Certificate
	ChainPEM     string // After with its issuers
	Was, Becomes string // what the key is for: one of model.HeldKinds
	Consequences []string
}

func (u *Unconfirmed) Error() string {
	return "nothing was changed, because this needs confirmation: " + strings.Join(u.Consequences, "; ")
}

func (i *Issuing) unconfirmed(h tokenKey, chain []*certs.Certificate, consequences []string) error {
	u := &Unconfirmed{After: i.describeNow(chain[0]), Was: h.purpose(), Becomes: h.purposeOf(chain[0]), Consequences: consequences}
	for _, c := range chain {
		u.ChainPEM += c.PEM()
	}
	if len(h.chain) > 0 {
		u.Before = new(i.describeNow(h.chain[0]))
	}
	return acts.Refusing(u)
}

// review returns what the review of an import says beyond what the state shows. consequences are those that need confirmation.
func (h tokenKey) review(chain []*certs.Certificate, consequences []string, consent Consent) (list []local.Consequence) {
	if len(consequences) > 0 {
		var sentences []string
		for _, c := range consequences {
			sentences = append(sentences, sentence(c))
		}

		kind := local.Programs
		if consent.Confirm { // so nobody is asked again
			kind = local.Next
		}
		list = append(list, local.Consequence{Kind: kind, Subject: "Programs that use the key " + h.key.Name(),
			Text: strings.Join(sentences, " "), Field: "confirm", Confirmed: consent.Confirm})
	}

	for _, c := range h.falseIssuers(chain) {
		list = append(list, local.Consequence{Kind: local.Final, Subject: "A false issuer is removed from all nodes",
			Text: sentence(describeFalseIssuer(c)) + " A node on which another key needs it keeps it.", Confirmed: consent.Confirm})
	}

	about := func(c *certs.Certificate) string {
		return fmt.Sprintf("%s, issued by %s, valid until %s, SHA-256 %.16s.", c.Subject, c.Issuer, day(c.NotAfter), c.SHA256())
	}
	list = append(list, local.Consequence{Kind: local.Next, Subject: "The key gets this certificate", Text: about(chain[0])})
	if len(h.chain) > 0 && !h.has(chain[0]) {
		list = append(list, local.Consequence{Kind: local.Next, Subject: "Its current certificate is kept, and can be put back", Text: about(h.chain[0])})
	}
	return list
}

// sentence makes a sentence of a clause that begins with an English word.
func sentence(clause string) string { return strings.ToUpper(clause[:1]) + clause[1:] + "." }

var purposeNames = map[string]string{model.UseCA: "a CA key", model.UseOCSP: "an OCSP responder key",
	model.UseOther: "a key for other purposes", model.UseEscrow: "a master escrow key"}

// purposeOf returns the purpose that the cluster assigns to the key once it has c.
func (h tokenKey) purposeOf(c *certs.Certificate) string {
	if c.OldRoot() || c.IsPlaceholder() {
		return h.purpose()
	}
	return cmp.Or(keyforms.KindOf(h.key, []hsm.Certificate{{ID: h.key.ID, DER: c.Raw}}), model.UseOther)
}

// purpose returns what the key is for: by its certificate, unless the cluster knows of a stricter purpose.
func (h tokenKey) purpose() string {
	known := h.node.h.State().KeyKind(h.slot, keyforms.Fingerprint(h.key))
	if own := keyforms.KindOf(h.key, h.certificatesWithID()); own != "" && (known == model.UseOther || known == model.UseOCSP) {
		return own
	}
	return known
}

// changesPurpose reports whether kind differs from a purpose that is already settled for the key. It extends state.State.ChangesPurpose by the
// records that only this node has. If those cannot be read, the purpose counts as settled.
func (i *Issuing) changesPurpose(slot, fingerprint, kind string) bool {
	state := i.h.State()
	settled, _, err := i.records(slot, fingerprint, model.KeptPurpose)
	return state.ChangesPurpose(slot, fingerprint, kind) || ((len(settled) > 0 || err != nil) && state.KeyKind(slot, fingerprint) != kind)
}

// consequences returns what the user has to confirm before c replaces the key's certificate.
// earlier says that c is one of the key's own earlier certificates, which is put back.
func (i *Issuing) consequences(ctx context.Context, h tokenKey, c *certs.Certificate, earlier bool) (list []string, err error) {
	fingerprint := keyforms.Fingerprint(h.key)
	now := i.h.Now()
	if h.purpose() != i.h.State().KeyKind(h.slot, fingerprint) { // the cluster decides about approvals, so it has to know the current certificate
		if err := i.slots.Look(ctx, h.slot); err != nil {
			return nil, err
		}
	}

	was := h.purpose()
	becomes := h.purposeOf(c)
	if was != becomes && (len(h.chain) > 0 || i.changesPurpose(h.slot, fingerprint, becomes) || h.leavesClient(becomes)) {
		list = append(list, fmt.Sprintf("the key is %s and becomes %s, which changes the clients that may use it", purposeNames[was], purposeNames[becomes]))
	}

	if len(h.chain) == 0 {
		if node := h.certifiedOn(); node != "" && c.Expired(now) {
			list = append(list, fmt.Sprintf("this certificate expired on %s, and the key has a certificate on %s", day(c.NotAfter), node))
		}
		return list, nil
	}

	if h.has(c) {
		return list, nil
	}

	if c.IsPlaceholder() {
		return append(list, placeholderReplaces), nil
	}

	old := h.chain[0]
	switch {
	case c.Expired(now) && !old.Expired(now):
		list = append(list, fmt.Sprintf("this certificate expired on %s, and replaces one that is valid until %s", day(c.NotAfter), day(old.NotAfter)))
	case !earlier && old.NotBefore.After(c.NotBefore) && c.Expired(now) == old.Expired(now):
		list = append(list, fmt.Sprintf("the key already has a newer certificate, issued on %s", day(old.NotBefore)))
	}

	if err := uncheckedRoot(c); err != nil {
		list = append(list, fmt.Sprintf("this certificate may not be self-signed as it claims: %v", err))
	}

	if old.IsCA() {
		list = append(list, incompatibilities(old, c)...)
		issued, err := i.issuedBy(h)
		if serialNamed(old, issued) && (old.Serial.Cmp(c.Serial) != 0 || !old.Issuer.Equal(c.Issuer)) {
			list = append(list, fmt.Sprintf("certificates that the key has issued appear to name the serial number of the current certificate, %x, "+
				"so they do not verify under the new one", old.Serial))
		}
		return list, err
	}

	return list, nil
}

// rejections returns why programs would reject a chain that the key is to get. The user has to confirm those too.
func (h tokenKey) rejections(chain []*certs.Certificate) (list []string) {
	if h.has(chain[0]) { // only issuers are added
		return nil
	}

	if r := h.node.revocationOf(chain[0]); r != nil {
		list = append(list, "this certificate was revoked on "+day(r.Time))
	} else if r := compromiseIn(h.node.h.State(), h.slot, fingerprintIn(chain[0])); r != nil {
		list = append(list, "this key was compromised, and a certificate for it was revoked on "+day(r.Time))
	}
	for _, problem := range []string{chainLimitProblem(chain), javaProblem(chain...)} {
		if problem != "" {
			list = append(list, problem)
		}
	}
	return list
}

// outlasting returns a warning if c shortens the validity of a CA so much that a certificate which it has issued ends later. Nothing breaks
// before c expires, so scripts need not confirm that.
func (i *Issuing) outlasting(h tokenKey, c *certs.Certificate) ([]local.Consequence, error) {
	if len(h.chain) == 0 || !h.chain[0].IsCA() || !c.IsCA() || !c.NotAfter.Before(h.chain[0].NotAfter) {
		return nil, nil
	}

	issued, err := i.issuedBy(h)
	issued = slices.DeleteFunc(issued, func(o *certs.Certificate) bool {
		return h.isFor(o.Raw) || !o.NotAfter.After(c.NotAfter) || i.revocationOf(o) != nil
	})
	if err != nil || len(issued) == 0 {
		return nil, err
	}

	last := slices.MaxFunc(issued, func(a, b *certs.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	text := fmt.Sprintf("This certificate ends on %s, but that of %s is valid until %s. "+
		"What the key has issued stops verifying on the earlier day, unless you renew the key's certificate before.",
		day(c.NotAfter), last.Subject, day(last.NotAfter))
	return []local.Consequence{{Kind: local.Programs, Subject: "Certificates that the key " + h.key.Name() + " has issued", Text: text}}, nil
}

// uncheckedRoot returns why the signature of a certificate that looks self-signed cannot be checked, or nil.
func uncheckedRoot(c *certs.Certificate) error {
	if !c.LooksSelfSigned() {
		return nil
	}
	if e, is := c.CheckSignature(c).(*certs.AlgorithmError); is && !e.Refused {
		return e
	}
	return nil
}

// issuedBy returns the certificates on the token and in the records that name the key's certificate as their issuer.
func (i *Issuing) issuedBy(h tokenKey) ([]*certs.Certificate, error) {
	list := h.allCertificates()
	records, _, err := i.records(h.slot, keyforms.Fingerprint(h.key), model.KeptIssued)
	for _, r := range records {
		if c, err := certs.Parse(r.DER[0]); err == nil {
			list = append(list, c)
		}
	}
	ca := h.chain[0]
	return slices.DeleteFunc(list, func(c *certs.Certificate) bool {
		return h.has(c) || !c.Issuer.Equal(ca.Subject) || !c.Extensions.Authority().Matches(ca)
	}), err
}

// incompatibilities returns the reasons why certificates that were issued under old may not verify under c, apart from the serial number.
func incompatibilities(old, c *certs.Certificate) (list []string) {
	add := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	if usage, limited := c.Extensions.KeyUsage(); !c.IsCA() || (limited && usage&certs.CertSign == 0) {
		return []string{"the key may no longer sign certificates, so those that it has issued do not verify under the new certificate"}
	}

	switch {
	case !old.Subject.Equal(c.Subject):
		add("the subject changes from %s to %s, so certificates that the key has issued do not verify under the new certificate", old.Subject, c.Subject)
	case !bytes.Equal(old.Subject, c.Subject):
		add("the subject is spelled or encoded differently, so some programs do not find the issuer of certificates that the key has issued")
	}

	if was, is := old.Extensions.KeyID(), c.Extensions.KeyID(); len(was) > 0 && !bytes.Equal(was, is) {
		add("the key identifier changes from %x to %s, so programs may reject certificates that the key has issued", was, cmp.Or(fmt.Sprintf("%x", is), "none"))
	}
	if was, is := old.Extensions.PathLength(), c.Extensions.PathLength(); is != certs.Unlimited && (was == certs.Unlimited || is < was) {
		add("the path length is reduced to %d, so CAs below this one may no longer verify", is)
	}

	was, _ := old.Extensions.Get(certs.NameConstraints)
	if is, has := c.Extensions.Get(certs.NameConstraints); has && !bytes.Equal(was.Value, is.Value) {
		add("the name constraints change, so programs reject issued certificates with names outside of them")
	}
	return list
}
