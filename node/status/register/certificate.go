package register

import (
	"cmp"
	"encoding/hex"
	"math"
	"net/url"
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// A Certificate is an entry of the register. Fields that this node does not know are absent.
type Certificate struct {
	Name    string    `json:"name,omitempty"` // the common name, or else the subject
	Subject string    `json:"subject,omitempty"`
	Hosts   []string  `json:"alternative_names,omitempty"`
	Serial  string    `json:"serial,omitempty"` // hexadecimal
	SHA256  string    `json:"sha256,omitempty"`
	From    time.Time `json:"not_before,omitzero"`
	Until   time.Time `json:"not_after,omitzero"`
	Signed  time.Time `json:"signed,omitzero"` // when this cluster has signed it for another key

	State   State            `json:"state"`
	Revoked *issuing.Revoked `json:"revoked,omitempty"`
	Issuer  *Issuer          `json:"issuer,omitempty"`

	RevokedCA   *issuing.RevokedCA `json:"revoked_ca,omitempty"`      // the revoked CA that it is below
	Compromised *issuing.Revoked   `json:"key_compromised,omitempty"` // the revocation that has declared its key compromised

	Kind  Kind   `json:"kind"`
	Slot  string `json:"slot"`                  // the slot that has it; for the kind signed, that of its issuer
	Key   string `json:"fingerprint,omitempty"` // of its key, if that is in its slot
	Label string `json:"label,omitempty"`       // of its key, if that is in its slot

	CA         bool `json:"ca,omitempty"`
	SelfSigned bool `json:"self_signed,omitempty"` // it names its own subject and key as its issuer
	Revocable  bool `json:"revocable,omitempty"`   // this cluster has the key that can revoke it
	HasLater   bool `json:"has_later,omitempty"`   // its key is elsewhere, and a later certificate has its subject and issuer
	Unchecked  bool `json:"not_checked,omitempty"` // its slot is closed on all nodes, so it is listed as last reported
	Unreadable bool `json:"unreadable,omitempty"`  // its format is not supported

	brief    *issuing.Brief // nil if it is needed or not known
	coverage *coverage.KeyCoverage
	keyless  *keysync.KeylessCertificate
	signer   KeyRef       // from the cluster's record of it
	parent   *Certificate // of the key that has signed it
	retired  State        // Replaced, Removed or empty; it stays if the certificate is also revoked
	order    int64        // see ByExpiry
	named    bool         // the audit log has given its alternative names
}

// An Issuer is the CA that has signed a certificate.
type Issuer struct {
	Name    string `json:"name,omitempty"` // the common name, or else the subject
	Subject string `json:"subject,omitempty"`
	Slot    string `json:"slot,omitempty"`        // of its key; absent unless a record or a key identifier shows that this cluster has or had it
	Key     string `json:"fingerprint,omitempty"` // of its key
	Label   string `json:"label,omitempty"`       // of its key

	revokes bool
}

// A Kind says why a certificate is in the register.
type Kind string

// The kinds.
const (
	OfKey   Kind = "key"     // it belongs to a key on a token
	Earlier Kind = "earlier" // a key has had it
	Signed  Kind = "signed"  // a CA key has signed it, and no slot has it
	InChain Kind = "chain"   // it is that of an issuer, in the chain of a key
	Keyless Kind = "keyless" // it is on a token, and belongs to no key
)

// A State says whether a certificate is in force.
type State string

// The states.
const (
	Valid          State = "valid"
	Expiring       State = "expiring"
	Expired        State = "expired"
	NotYetValid    State = "not-yet-valid"
	Revoked        State = "revoked"
	OnHold         State = "on-hold"
	IssuerRevoked  State = "issuer-revoked"
	KeyCompromised State = "key-compromised"
	Replaced       State = "replaced"
	Removed        State = "removed"
	Placeholder    State = "placeholder"
	Needed         State = "needed"
	Unknown        State = "unknown"
)

// States lists all states.
var States = []State{Valid, Expiring, Expired, NotYetValid, Revoked, OnHold, IssuerRevoked, KeyCompromised, Replaced, Removed, Placeholder, Needed, Unknown}

var stateWords = map[State]string{
	Valid: "Valid", Expiring: "Expires soon", Expired: "Expired", NotYetValid: "Not yet valid", Revoked: "Revoked", OnHold: "On hold",
	IssuerRevoked: "Issuer revoked", KeyCompromised: "Key compromised",
	Replaced: "Replaced", Removed: "Removed", Placeholder: "Placeholder", Needed: "Certificate needed", Unknown: "Expiry not known",
}

// Word returns the state as pages show it.
func (s State) Word() string { return stateWords[s] }

// Grace is how long an expired certificate needs attention, as for alerts. After that, it is assumed to be out of use.
const Grace = 30 * 24 * time.Hour

// Watched reports whether the expiry of the certificate matters: it is in force, will be, or has expired recently.
func (c *Certificate) Watched(now time.Time) bool {
	return c.State == Valid || c.State == Expiring || c.State == NotYetValid || (c.State == Expired && now.Sub(c.Until) < Grace)
}

// Rejected reports whether a revocation concerns the certificate: its own, one of its key, or that of a CA above it.
func (c *Certificate) Rejected() bool {
	return c.Revoked != nil || c.State == IssuerRevoked || c.State == KeyCompromised
}

// Certifies returns the fingerprint of the certified key, wherever that is kept. It is empty if it is not known.
func (c *Certificate) Certifies() string {
	if c.brief == nil {
		return c.Key
	}
	return c.brief.Key
}

// Algorithms returns what this node has read in the certificate, or what the cluster has recorded when it signed it.
func (c *Certificate) Algorithms() issuing.Algorithms {
	if c.brief == nil {
		return issuing.Algorithms{}
	}
	return c.brief.Algorithms
}

// Endless reports whether the certificate says that it does not expire (RFC 5280, section 4.1.2.5).
func (c *Certificate) Endless() bool { return c.Until.Year() >= 9999 }

// Renewed reports whether a later certificate is known to replace this one. Without its content, an equal subject is not enough.
func (c *Certificate) Renewed() bool { return c.HasLater && c.SHA256 != "" }

// IsCurrent reports whether the certificate is the one that its key uses.
func (c *Certificate) IsCurrent() bool { return c.Kind == OfKey && c.retired == "" }

// Coverage returns the key of a certificate of the kind OfKey, and otherwise nil.
func (c *Certificate) Coverage() *coverage.KeyCoverage { return c.coverage }

// Keyless returns the copies of a certificate of the kind Keyless, and otherwise nil.
func (c *Certificate) Keyless() *keysync.KeylessCertificate { return c.keyless }

// ListPath returns the address of the list that is filtered for the certificate.
func (c *Certificate) ListPath() string {
	if c.SHA256 != "" {
		return "/certificates?text=" + c.SHA256
	}
	return "/certificates?text=" + url.QueryEscape(issuing.SerialArgument(c.Serial))
}

// ByExpiry orders certificates by what is to be done next: those that are needed, those in force by expiry, and those that are not known.
// The others follow, the latest first, or years of expired certificates would fill the first pages.
func ByExpiry(a, b *Certificate) int { return cmp.Compare(a.order, b.order) }

func (c *Certificate) orderAt(now time.Time) int64 {
	const unknown = math.MaxInt64 / 4 // beyond any time in a certificate
	switch {
	case c.State == Needed:
		return math.MinInt64
	case c.State == Unknown:
		return unknown
	case c.State == Placeholder:
		return math.MaxInt64
	case c.Watched(now) || (c.IsCurrent() && c.Rejected()):
		return c.Until.Unix()
	}
	return 2*unknown - c.Until.Unix()
}

func (c *Certificate) stateAt(now time.Time) State {
	switch {
	case c.Revoked != nil && c.Revoked.Reason == "certificate-hold":
		return OnHold
	case c.Revoked != nil:
		return Revoked
	case c.retired != "":
		return c.retired
	case c.brief.Placeholder:
		return Placeholder
	case c.Compromised != nil:
		return KeyCompromised
	case c.RevokedCA != nil:
		return IssuerRevoked
	case now.After(c.Until):
		return Expired
	case now.Before(c.From):
		return NotYetValid
	case now.After(c.brief.Due):
		return Expiring
	}
	return Valid
}

// describe sets the fields that come from the certificate itself.
func (c *Certificate) describe(b *issuing.Brief) {
	c.brief = b
	c.Subject = b.Subject
	c.Hosts = b.Hosts.Items()
	c.Serial = b.Serial
	c.SHA256 = b.SHA256
	c.From = b.From
	c.Until = b.Ends
	c.CA = b.CA

	c.Name = cmp.Or(b.Name, b.Subject, noSubject)
	if b.Subject == "" && len(c.Hosts) > 0 {
		c.Name = c.Hosts[0]
	}
}

const noSubject = "No subject"

// commonName returns the most specific common name of a subject in the form of RFC 4514, or "".
func commonName(subject string) string {
	start := 0
	for i := 0; i <= len(subject); i++ {
		switch {
		case i == len(subject) || subject[i] == ',' || subject[i] == '+':
			if name, found := strings.CutPrefix(subject[start:i], "CN="); found {
				return unescaped(name)
			}
			start = i + 1
		case subject[i] == '\\' && i+1 < len(subject):
			i++
		}
	}
	return ""
}

// unescaped removes the backslashes before special characters. Invisible characters stay written as bytes.
func unescaped(value string) string {
	if !strings.Contains(value, `\`) {
		return value
	}

	var b strings.Builder
	for i := 0; i < len(value); i++ {
		if value[i] == '\\' && i+1 < len(value) && !isByte(value[i+1:]) {
			i++
		}
		b.WriteByte(value[i])
	}
	return b.String()
}

// isByte reports whether a text begins with two hexadecimal digits.
func isByte(text string) bool {
	decoded, _ := hex.DecodeString(text[:min(len(text), 2)])
	return len(decoded) == 1
}
