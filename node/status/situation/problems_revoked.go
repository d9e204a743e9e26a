package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
)

var certificateRevoked = define(Kind{Code: "certificate_revoked", severity: Warn,
	Says:   "The certificate of a key in slot {subject} was revoked.",
	plural: "{count} keys have a certificate that was revoked.",
	remedy: "Programs reject it once they have the CRL. Give the key a new certificate, or destroy the key. Never certify a compromised key again."})

// Revoked returns the revocation of a certificate, or nil.
func (v *Situation) Revoked(b *issuing.Brief) *issuing.Revoked {
	return b.RevocationIn(v.State)
}

// RevokedKey returns the revocation of a key's current certificate, or nil.
func (v *Situation) RevokedKey(slot, fingerprint string) *issuing.Revoked {
	if c, _ := v.CertificatesOf(slot, fingerprint); len(c.Own) > 0 {
		return v.Revoked(c.Own[0])
	}
	return nil
}

// revokedProblems reports the keys whose current certificate was revoked, until it expires.
func (v *Situation) revokedProblems() (list []Problem) {
	if len(v.State.Whole().CRLs) == 0 {
		return nil
	}

	for _, slot := range slices.Sorted(maps.Keys(v.State.Slots)) {
		for _, k := range v.certified[slot] {
			own := k.certificates(v.Catalogs[slot]).Own
			if _, destroyed := v.State.Destruction(slot, k.fingerprint); destroyed || len(own) == 0 || v.Now.After(own[0].Ends) {
				continue
			}

			r := v.Revoked(own[0])
			if r == nil {
				continue
			}

			p := certificateRevoked.problem("", slot, k.fingerprint).withLink(paths.Key(slot, k.fingerprint), "Show key").
				withText("The certificate of key %s in slot %s was revoked %s (%s).", k.label, slot, v.relative(r.Time), r.Reason)
			if r.Reason == "superseded" || r.Reason == "cessation-of-operation" { // such a key may be kept on purpose
				p.Severity = Info
			}
			list = append(list, p)
		}
	}

	return list
}
