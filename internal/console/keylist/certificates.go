package keylist

import (
	"cmp"
	"math"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/keysync"
)

// Certified describes the certificates of a key.
type Certified struct {
	Own        []*issuing.Brief // the one that expires last comes first
	Unknown    bool             // it has a certificate whose expiry is not known
	Unreadable bool             // that is because the certificate cannot be parsed
	Needed     bool             // the key waits for its first one
}

// Certified looks up the certificates of a key.
func (l List) Certified(k *coverage.KeyCoverage) Certified {
	if k.Certs == 0 {
		return Certified{Needed: l.awaited[nameOf(k)]}
	}
	c, found := l.s.CertificatesOf(k.Slot, k.Key.Fingerprint)
	return Certified{Own: c.Own, Unknown: c.Unknown() || !found, Unreadable: c.Unreadable}
}

// Current returns the certificate that expires last, or nil.
func (c Certified) Current() *issuing.Brief {
	if len(c.Own) == 0 {
		return nil
	}
	return c.Own[0]
}

// urgency orders needed certificates first, then known ones by expiry, then unknown ones, and then keys without one.
func (c Certified) urgency() int64 {
	switch {
	case c.Needed:
		return math.MinInt64
	case len(c.Own) > 0:
		return c.Own[0].Ends.Unix()
	case c.Unknown:
		return math.MaxInt64 - 1
	}
	return math.MaxInt64
}

// ExpiryMark warns that a certificate was revoked, has expired or soon will. Otherwise it is zero, because nothing else was checked.
func ExpiryMark(s *situation.Situation, b *issuing.Brief) words.Mark {
	switch now := s.Now; {
	case s.Revoked(b) != nil:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Revoked"}
	case now.After(b.Ends):
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Expired"}
	case now.After(b.Due):
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Expires soon"}
	}
	return words.Mark{}
}

// A Certificate is a row of the list of certificates. It has either Key or Keyless.
type Certificate struct {
	Brief      *issuing.Brief // nil if it is needed, or not known on this node
	Needed     bool
	Unreadable bool
	Renewed    bool // its key has one that expires later
	Slot       string
	Key        *coverage.KeyCoverage
	Keyless    *keysync.KeylessCertificate

	urgency int64
}

// Name returns the common name or the subject, or "" if neither is known.
func (c Certificate) Name() string {
	switch {
	case c.Brief != nil:
		return cmp.Or(c.Brief.Name, c.Brief.Subject, "No subject")
	case c.Keyless != nil:
		return cmp.Or(c.Keyless.Subject, c.Keyless.Called())
	}
	return ""
}

func (c Certificate) keyName() string {
	if c.Key == nil {
		return ""
	}
	return situation.KeyName(c.Key.Key)
}

// The filters for certificates.
const (
	ShowDue     = "due" // expired or expiring, and not renewed
	ShowNeeded  = "needed"
	ShowUnknown = "unknown"
	ShowKeyless = "keyless"
)

func (c Certificate) is(show string, now time.Time) bool {
	switch show {
	case ShowDue:
		return c.Brief != nil && !c.Renewed && now.After(c.Brief.Due)
	case ShowNeeded:
		return c.Needed
	case ShowUnknown:
		return c.Brief == nil && !c.Needed
	case ShowKeyless:
		return c.Keyless != nil
	}
	return true
}

// Certificates lists the certificates of a slot, or of all, that match a Query and show.
func Certificates(s *situation.Situation, slot, text, show string) (list []Certificate) {
	add := func(c Certificate) {
		c.urgency = (Certified{Needed: c.Needed, Unknown: true}).urgency()
		if c.Brief != nil {
			c.urgency = c.Brief.Ends.Unix()
		}
		if c.is(show, s.Now) {
			list = append(list, c)
		}
	}

	keys := Select(s, situation.KeyFilter{Slot: slot, Text: text})
	for _, k := range keys.Keys {
		c := keys.Certified(k.KeyCoverage)
		for i, b := range c.Own {
			add(Certificate{Brief: b, Renewed: i > 0, Slot: k.Slot, Key: k.KeyCoverage})
		}
		if c.Needed || c.Unknown {
			add(Certificate{Needed: c.Needed, Unreadable: c.Unreadable, Slot: k.Slot, Key: k.KeyCoverage})
		}
	}

	for _, c := range Keyless(s, slot, ParseQuery(text)) {
		add(c)
	}
	return list
}

// Keyless lists the certificates without a key that match a query.
func Keyless(s *situation.Situation, slot string, q Query) (list []Certificate) {
	for _, c := range keysync.KeylessCertificates(s.State, slot, func(node string) acts.Seen { return s.Seen[node] }) {
		if b := s.Catalogs[c.Slot].Find(c.SHA256); q.In(c.Label+" "+c.Subject) || q.isPrefixOf(c.SHA256) || (b != nil && q.matchesCertificate(b)) {
			list = append(list, Certificate{Brief: b, Slot: c.Slot, Keyless: &c})
		}
	}
	return list
}

// CertificateColumns are those by which Certificates can be sorted.
var CertificateColumns = []listing.Column[Certificate]{
	{Title: "Certificate", Key: "name", Compare: func(a, b Certificate) int { return strings.Compare(a.Name(), b.Name()) }},
	{Title: "Expires", Key: "expires", Compare: func(a, b Certificate) int { return cmp.Compare(a.urgency, b.urgency) }},
	{Title: "Key", Key: "key", Compare: func(a, b Certificate) int { return strings.Compare(a.keyName(), b.keyName()) }},
	{Title: "Slot", Key: "slot", Compare: func(a, b Certificate) int { return strings.Compare(a.Slot, b.Slot) }},
}
