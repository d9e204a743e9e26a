package situation

import (
	"cmp"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var keysVanished = define(Kind{Code: "keys_vanished", severity: Bad, link: link{paths.Vanished, "Show keys"},
	Says: "Keys have vanished from slot {subject}: no node has them any more."})

// vanishedProblems reports, for each slot, the keys whose last copy is gone without a decision.
func (v *Situation) vanishedProblems() (list []Problem) {
	for rest := v.State.VanishedKeys(); len(rest) > 0; {
		var names []string
		first := rest[0]
		for ; len(rest) > 0 && rest[0].Slot == first.Slot; rest = rest[1:] {
			h := rest[0].Key
			names = append(names, KeyName(coverage.KeyName{Label: h.Label, ID: h.ID, Fingerprint: h.Fingerprint}))
		}
		p := keysVanished.problem("", first.Slot)
		if len(names) == 1 {
			list = append(list, v.oneVanished(p.withText("The key %s of slot %s %s. No node has it any more.", names[0], first.Slot, first.Words()), first))
			continue
		}
		list = append(list, p.withText("%s have vanished from slot %s, and no node has them any more: %s.", words.Plural(len(names), "key"), first.Slot, some(names)).
			addRemedy(`Restore those that are in a backup on their pages, or with "keyferry keys restore". `+
				`Look for the others in downloaded backups before you confirm their loss.`))
	}

	return list
}

// oneVanished adds the best way to get a vanished key back. A backup "counts" if a node has read it at its destination, and the current
// recovery code and cards open it.
func (v *Situation) oneVanished(p Problem, k model.Vanished) Problem {
	p = p.withLink(paths.Key(k.Slot, k.Key.Fingerprint), "Show key")

	// fallback has a backup only if one counts. source is the file that a restore on this node would try, even if it does not count.
	fallback := catalog.FallbackOf(v.State, k.Slot, k.Key.Fingerprint)
	source, _ := catalog.SourceOf(v.State, k.Slot, k.Key.Fingerprint, v.Node)
	b := source.Backup

	switch {
	case b.Carried() && !source.DrillFailed:
		p = p.addRemedy(`It is in the carried backup %s, which is %s. Restore it from that file with "keyferry backup restore".`, b.File, b.Kept)
	case fallback.Backup.File != "" && !source.DrillFailed:
		p = p.addRemedy(`It is in the backup %s. Restore it on its page or with "keyferry keys restore".`, b.File)
	case fallback.Escrow:
		p = p.addRemedy("Recover it from escrow.")
	case b.File != "" && !source.DrillFailed:
		p = p.addRemedy("No backup that counts has it. %s had stored it in %s, in its destination %s. "+
			"Try that file, with the recovery code and cards of its time.", b.Node, b.File, b.Target)
	case source.DrillFailed:
		p = p.addRemedy("It has failed in a drill. Try to restore it from an older backup, or on a node with another HSM.")
	default:
		p = p.addRemedy("No stored backup is known to have it. Try a downloaded backup, or the tools of the HSM.")
	}

	return p.addRemedy("If it is no longer needed, confirm its loss.")
}

var certificateVanished = define(Kind{Code: "certificate_vanished", severity: Warn,
	Says:   "The certificate of a key in slot {subject} has vanished from all nodes.",
	plural: "The certificates of {count} keys have vanished from all nodes.",
	remedy: certificateRemedy("SLOT", "KEY")})

// certificateRemedy lists the ways to get the vanished certificate of a key back.
func certificateRemedy(slot, key string) string {
	return fmt.Sprintf(`If "keyferry keys certificate-history %[1]s %[2]s" lists the certificate, add --put-back. `+
		`Otherwise, import it from a file, or take it from a backup with "keyferry backup restore FILE --slot %[1]s --key %[2]s". `+
		`If the key needs none, run "keyferry keys confirm-loss %[1]s %[2]s --certificate --reason TEXT".`, text.ShellWord(slot), text.ShellWord(key))
}

// certificateGrace lets a program store the next certificate. Java removes the old one first, also to rename a key.
const certificateGrace = 5 * time.Second

// vanishedCertificateProblems reports the keys whose last certificate is gone without a decision, or that of an issuer.
func (v *Situation) vanishedCertificateProblems() (list []Problem) {
	for _, k := range v.State.VanishedCertificates() {
		if v.Now.Sub(k.Time) < certificateGrace {
			continue
		}
		fp := k.Key.Fingerprint
		p := certificateVanished.problem("", k.Slot, fp).withLink(paths.Certificate(k.Slot, fp), "Decide").
			withText("The certificate of key %s in slot %s has vanished from all nodes.", KeyName(coverage.NameOf(v.State.Keys[k.Slot], fp)), k.Slot)
		p = p.withRemedy(certificateRemedy(k.Slot, cmp.Or(k.Key.Label, fp)))
		if k.Key.Use == model.UseCA {
			p.Severity = Bad
		}
		list = append(list, p)
	}
	return append(list, v.vanishedIssuerProblems()...)
}
