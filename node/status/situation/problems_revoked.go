package situation

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
)

var (
	certificateRevoked = define(Kind{Code: "certificate_revoked", severity: Warn,
		Says:         "The certificate of a key in slot {subject} was revoked.",
		plural:       "{count} keys have a certificate that was revoked.",
		remedy:       "Programs reject it once they have the CRL.",
		pluralRemedy: "Programs reject them once they have the CRL. Replace the keys that are still needed, and destroy these."})
	issuerRevoked = define(Kind{Code: "certificate_issuer_revoked", severity: Warn,
		Says:         "The certificate of a key in slot {subject} is below a revoked CA.",
		plural:       "{count} keys have a certificate that is below a revoked CA.",
		remedy:       "Programs reject it once they have the CRL. Have another CA certify the key, or destroy the key.",
		pluralRemedy: "Programs reject them once they have the CRL. Have another CA certify the keys, or destroy them."})
)

// revokedProblems reports the keys whose current certificate is rejected, until it expires.
func (v *Situation) revokedProblems() (list []Problem) {
	if len(v.rejected) == 0 {
		return nil
	}

	for _, slot := range slices.Sorted(maps.Keys(v.State.Slots)) {
		for _, k := range v.certified[slot] {
			own := k.certificates(v.Catalogs[slot]).Own
			if _, destroyed := v.State.Destruction(slot, k.fingerprint); destroyed || len(own) == 0 || v.Now.After(own[0].Ends) {
				continue
			}

			if _, rejected := v.rejected[own[0].SHA256]; rejected {
				list = append(list, v.rejectedProblem(slot, k, own[0]).withLink(paths.Key(slot, k.fingerprint), "Show key"))
			}
		}
	}
	return list
}

func (v *Situation) rejectedProblem(slot string, k *certifiedKey, b *issuing.Brief) Problem {
	r := v.rejected[b.SHA256]
	own := cmp.Or(r.Revoked, r.Compromised)
	if own == nil {
		return issuerRevoked.problem("", slot, k.fingerprint).withText("The certificate of key %s in slot %s is below %s, which was revoked %s (%s).",
			k.label, slot, r.Above.Name, v.relative(r.Above.Time), r.Above.Reason)
	}

	which := "The certificate"
	if r.Revoked == nil {
		which = "Another certificate"
	}
	p := certificateRevoked.problem("", slot, k.fingerprint).
		withText("%s of key %s in slot %s was revoked %s (%s).", which, k.label, slot, v.relative(own.Time), own.Reason)

	compromised := r.Compromised != nil || model.IsCompromise(own.Reason)
	switch {
	case b.RevocationByIssuer(v.State) != nil: // nobody here has decided that
		p.Severity = Bad
	case !compromised && (own.Reason == "superseded" || own.Reason == "cessation-of-operation"): // such a key may be kept on purpose
		p.Severity = Info
	}

	if compromised {
		return p.addRemedy("The key is compromised. Create a new key for its programs, and destroy this one.")
	}
	return p.addRemedy("Give the key a new certificate, or destroy the key.")
}
