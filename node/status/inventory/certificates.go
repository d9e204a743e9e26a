package inventory

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
)

// A Certificate is an entry of the register, or one that a key had when it ended.
type Certificate struct {
	Slot       string
	Key, Label string // fingerprint and label of the listed key that it certifies, if there is one
	SHA256     string // empty if the cluster has only recorded its main fields
	Subject    string
	Issuer     string    // empty if this node does not know its name
	Serial     string    // hexadecimal
	NotBefore  time.Time // zero if the cluster has only recorded its main fields
	NotAfter   time.Time
	State      string // a register.State
	SignedBy   string // fingerprint of the cluster's key that has signed it
	Note       string

	Certifies  string // fingerprint of the key in it, wherever that is kept; empty if it is not known
	Algorithms issuing.Algorithms
}

// certificateOf converts an entry of the register.
func certificateOf(r *register.Certificate) Certificate {
	c := Certificate{Slot: r.Slot, Label: r.Label, SHA256: r.SHA256, Subject: r.Subject, Serial: r.Serial, NotBefore: r.From, NotAfter: r.Until,
		State: string(r.State), Certifies: r.Certifies(), Algorithms: r.Algorithms()}
	if r.Issuer != nil {
		c.Issuer = r.Issuer.Subject
		c.SignedBy = r.Issuer.Key
	}

	switch {
	case r.Revoked != nil:
		c.Note = "It was revoked " + when(*r.Revoked)
	case r.Compromised != nil:
		c.Note = "Another certificate of its key was revoked " + when(*r.Compromised)
	case r.RevokedCA != nil:
		c.Note = "It is below " + r.RevokedCA.Name + ", which was revoked " + when(r.RevokedCA.Revoked)
	}
	return c
}

func when(r issuing.Revoked) string { return "at " + timestamp(r.Time) + " (" + r.Reason + ")." }

// isOn reports whether a copy of its key is stored with the certificate. One that no node has described can be any of that copy's.
func (c Certificate) isOn(token Copy) bool {
	return slices.ContainsFunc(token.certificates, func(digest string) bool { return c.SHA256 == "" || strings.HasPrefix(c.SHA256, digest) })
}

// lastCertificates returns the certificates that a key had on its last token.
func lastCertificates(k *Key, last model.Held) (list []Certificate) {
	for _, c := range last.Summaries.Items() {
		if !c.Foreign && !c.Unreadable && !c.Placeholder {
			list = append(list, Certificate{Slot: k.Slot, Key: k.Fingerprint, Label: k.Label, SHA256: c.SHA256, Subject: c.Subject, Serial: c.Serial,
				NotBefore: c.From, NotAfter: c.Until, State: string(register.Removed),
				Algorithms: issuing.Algorithms{Key: k.Algorithm, Signature: k.signatures[c.SHA256]}})
		}
	}
	slices.SortStableFunc(list, func(a, b Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	return list
}

// listCertificates returns all certificates and what the list may lack, and gives the keys on tokens their certificates.
func listCertificates(s *situation.Situation, keys []Key) (list []Certificate, gaps []string) {
	byRef := make(map[register.KeyRef]*Key, len(keys))
	for i, k := range keys {
		byRef[register.KeyRef{Slot: k.Slot, Key: k.Fingerprint}] = &keys[i]
	}

	r := register.Of(s)
	listed := map[[2]string]bool{} // by serial number and expiry, which all sources have
	for _, entry := range r.All {
		if entry.State == register.Needed {
			continue
		}

		c := certificateOf(entry)
		if k := byRef[register.KeyRef{Slot: entry.Slot, Key: entry.Key}]; k != nil {
			c.Key = k.Fingerprint
			c.Algorithms.Key = cmp.Or(c.Algorithms.Key, k.Algorithm)
			c.Algorithms.Signature = cmp.Or(c.Algorithms.Signature, k.signatures[c.SHA256])
			if entry.Kind == register.OfKey {
				k.Certificates = append(k.Certificates, c)
			}
		}
		listed[[2]string{c.Serial, timestamp(c.NotAfter)}] = true
		list = append(list, c)
	}

	for _, k := range keys {
		for _, c := range k.Certificates {
			if !listed[[2]string{c.Serial, timestamp(c.NotAfter)}] {
				list = append(list, c)
			}
		}
	}

	for _, gap := range r.Gaps(register.Filter{}) {
		gaps = append(gaps, gap.Note)
	}
	return list, gaps
}

// name returns what people call the certificate.
func (c Certificate) name() string { return cmp.Or(c.Subject, c.Label, "Certificate") }
