package issuing

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// A Plan shows a certificate before it is signed.
type Plan struct {
	Digest  string    `json:"digest"` // of the signing key and all content except a new serial number and the start time
	Use     string    `json:"use"`
	Subject string    `json:"subject"`
	Until   time.Time `json:"not_after"`
	Renews  bool      `json:"renews"`
	Parts   []Part    `json:"parts"`
	Remarks
}

// Remarks holds the notes and warnings about a certificate.
type Remarks struct {
	Notes    []string `json:"notes,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// A Part is one part of a certificate in readable form.
type Part struct {
	Name     string   `json:"name"`
	Values   []string `json:"values"` // none if a renewal removes it
	Critical bool     `json:"critical,omitempty"`
	Changed  bool     `json:"changed,omitempty"` // whether a renewal changes it
	Before   []string `json:"before,omitempty"`  // the previous values, if it is changed; none if it is new
}

// String returns the values, and those that they replace.
func (p Part) String() string {
	text := cmp.Or(strings.Join(p.Values, ", "), "none")
	if p.Critical {
		text += " (critical)"
	}
	if p.Changed {
		text += " (before: " + cmp.Or(strings.Join(p.Before, ", "), "none") + ")"
	}
	return text
}

// partsOf describes what a certificate says about its key: the type and the names first, since the audit log may keep only the beginning.
func partsOf(c *certs.Certificate) []Part {
	kind := "not a CA"
	if c.IsCA() {
		kind = "CA: can certify other keys"
	} else if len(c.Raw) > 0 && c.IsPlaceholder() {
		kind = "placeholder: only lets programs find the key"
	}
	parts := []Part{{Name: "Type", Values: []string{kind}}, {Name: "Subject", Values: []string{cmp.Or(c.Subject.String(), "empty")}}}
	for _, f := range c.Describe() {
		at := len(parts)
		if f.Name == certs.ExtensionName(certs.AlternativeNames) {
			at = 2
		}
		parts = slices.Insert(parts, at, Part{Name: f.Name, Values: f.Values, Critical: f.Critical})
	}
	return append(parts, Part{Name: "Public key", Values: certs.DescribeKey(c.PublicKey)})
}

// NotNames returns the parts that follow the type, the subject and the alternative names.
func NotNames(parts []Part) []Part {
	for len(parts) > 0 && slices.Contains([]string{"Type", "Subject", certs.ExtensionName(certs.AlternativeNames)}, parts[0].Name) {
		parts = parts[1:]
	}
	return parts
}

// markChanges marks what differs from an old certificate, and adds what only that has.
func markChanges(parts, old []Part) []Part {
	for i, p := range parts {
		var before Part
		if at := slices.IndexFunc(old, func(o Part) bool { return o.Name == p.Name }); at >= 0 {
			before = old[at]
			old = slices.Delete(old, at, at+1)
		}
		if !slices.Equal(p.Values, before.Values) || p.Critical != before.Critical {
			parts[i].Changed = true
			parts[i].Before = before.Values
		}
	}

	for _, o := range old {
		parts = append(parts, Part{Name: o.Name, Values: []string{}, Changed: true, Before: o.Values})
	}
	return parts
}

// partsWithIssuer returns the parts of a certificate with those that its issuer adds.
func partsWithIssuer(c *certs.Certificate, self bool, validity, serial string) []Part {
	issuer := c.Issuer.String()
	if self {
		issuer = "itself (self-signed)"
	}
	parts := partsOf(c)
	at := len(parts) - len(NotNames(parts))
	parts = slices.Insert(parts, at, Part{Name: "Validity", Values: []string{validity}}, Part{Name: "Issuer", Values: []string{issuer}})
	return append(parts, Part{Name: "Serial number", Values: []string{serial}},
		Part{Name: "Signature algorithm", Values: []string{certs.AlgorithmName(c.Algorithm)}})
}

// plan describes the draft. Nothing in its parts depends on the time, so that an approval holds the next day.
func (d *draft) plan() Plan {
	c := d.cert
	validity := acts.Plural(d.days, "day") + " from signing"
	serial := "new and random"
	if d.capped || !d.end.IsZero() || c.NotAfter.Equal(certs.NoEnd) {
		validity = "until " + formatMinute(c.NotAfter)
	}
	if d.keptSerial {
		serial = c.Serial.Text(16)
	}

	parts := partsWithIssuer(c, d.self, validity, serial)
	if d.old != nil {
		parts = markChanges(parts, partsWithIssuer(d.old, d.old.SelfSigned(), "until "+formatMinute(d.old.NotAfter), d.old.Serial.Text(16)))
	}

	key := keyforms.Fingerprint(d.signingKey.key)
	signer := keyInSlot(hsm.Shown(cmp.Or(d.signingKey.key.Label, d.signingKey.key.Alias)), d.signingKey.slot)
	parts = append(parts, Part{Name: "Signed with", Values: []string{signer, "fingerprint " + key}})
	digest := sha256.Sum256(fmt.Appendf(nil, "%x %q %q %q %q", c.Content(), validity, serial, d.signingKey.slot, key))
	return Plan{fmt.Sprintf("%x", digest), useOf(c), c.Subject.String(), c.NotAfter, d.old != nil, parts, Remarks{d.notes, d.warnings}}
}

func formatMinute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// act returns the act that signs the draft. planned is the digest of the plan that its author saw, or "".
func (d *draft) act(caller callers.Caller, planned string) (acts.Act, error) {
	p := d.plan()
	if planned != "" && planned != p.Digest {
		return acts.Act{}, acts.Refusing(&model.Error{Code: model.Changed, Message: "nothing was signed: the certificate would differ from its preview, " +
			"because the input or the issuer's certificate has changed. Preview it again"})
	}

	parts := p.Parts
	about := d.record.Detail + ", signed with key " + acts.Short(keyforms.Fingerprint(d.signingKey.key))
	for _, w := range p.Warnings {
		parts = append(parts, Part{Name: "Warning", Values: []string{w}})
	}

	act := d.record
	act.Caller = caller
	act.Unabridged = true
	if !d.self {
		act.Scope = model.Scope{Keys: model.ListOf(keyforms.Fingerprint(d.signingKey.key)), Related: acts.Line(model.RelatedCertificate + d.cert.Subject.String())}
	}

	act.Detail = detail(about, append(parts, Part{Name: "Digest", Values: []string{p.Digest}}))
	act.OutcomeOf = d.outcome
	return act, nil
}

// outcome describes the certificate once it is signed. The register and the minutes read this text from the audit log.
func (d *draft) outcome() string {
	return fmt.Sprintf("serial number %x, SHA-256 %s, valid from %s until %s",
		d.cert.Serial, d.signed.SHA256(), d.cert.NotBefore.Format(time.RFC3339), d.cert.NotAfter.Format(time.RFC3339))
}

// preview returns the plan of a draft, unless the slots would refuse to sign it.
func (i *Issuing) preview(caller callers.Caller, slot string, d *draft) (Plan, error) {
	act, err := d.act(caller, "")
	if err != nil {
		return Plan{}, err
	}
	act.Object = "slot/" + slot
	if err := rules.CheckUses(i.h.State(), act.Begin(""), caller.Actor); err != nil {
		return Plan{}, err
	}
	return d.plan(), nil
}

// separator is between the parts in the detail of an act. No value can imitate it.
const separator = " | "

// detail writes the parts as one line, which approvers read and their approval covers.
func detail(about string, parts []Part) string {
	texts := []string{about}
	for _, p := range parts {
		texts = append(texts, p.Name+": "+p.String())
	}
	for i := range texts {
		texts[i] = strings.ReplaceAll(texts[i], "|", `\7c`)
	}
	return strings.Join(texts, separator)
}

// PartsIn splits the detail of an act that signs or imports a certificate, a request or a revocation list. Other acts have no parts.
func PartsIn(act, detail string) (about string, parts []Part) {
	if !slices.Contains([]string{"certificate.issue", "certificate.request", "certificate.import", model.ActSignCRL, model.ActImportCRL}, act) {
		return detail, nil
	}
	texts := strings.Split(detail, separator)
	for _, text := range texts[1:] {
		name, value, _ := strings.Cut(text, ": ")
		parts = append(parts, Part{Name: name, Values: []string{value}})
	}
	return texts[0], parts
}
