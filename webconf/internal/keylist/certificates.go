package keylist

import (
	"math"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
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
		return Certified{Needed: l.awaited[register.KeyRef{Slot: k.Slot, Key: k.Key.Fingerprint}]}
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

// ExpiryMark warns that a key's certificate is rejected, has expired or soon will. Otherwise it is zero, because nothing else was checked.
func ExpiryMark(s *situation.Situation, b *issuing.Brief) words.Mark {
	rejection := s.Rejection(b)
	switch now := s.Now; {
	case rejection.Revoked != nil:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Revoked"}
	case rejection.Compromised != nil:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: register.KeyCompromised.Word()}
	case rejection.Above != nil:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: register.IssuerRevoked.Word()}
	case now.After(b.Ends):
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Expired"}
	case now.After(b.Due):
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Expires soon"}
	}
	return words.Mark{}
}
