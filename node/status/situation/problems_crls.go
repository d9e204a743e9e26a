package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var (
	crlUnconfirmed = define(Kind{Code: "crl_unconfirmed", severity: Bad,
		Says:   "A CA key in slot {subject} may have signed CRLs that the cluster does not know.",
		remedy: "Until that is settled, no CRL is signed or served. Import the last published CRL, or confirm that there is no later one."})
	crlIncomplete = define(Kind{Code: "crl_lacks_revocation", severity: Warn,
		Says:   "The CRL of a CA key in slot {subject} lacks a revocation.",
		remedy: "Programs accept a revoked certificate until they get a CRL with it. Sign a new CRL, and publish it."})
	crlExpires = define(Kind{Code: "crl_expires", severity: Warn,
		Says:   "The CRL of a CA key in slot {subject} is missing or outdated, or expires soon.",
		remedy: "Without a valid CRL, programs that check it reject all certificates of this CA. Sign a new CRL, and publish it."})
	crlLastsLong = define(Kind{Code: "crl_lasts_a_year", severity: Warn,
		Says:   "The CRLs of an online CA in slot {subject} are valid for a year.",
		remedy: "Programs may keep a CRL that long, and so miss revocations. Shorten its validity and publish it regularly, or set 365 days on purpose."})
	crlMissesRevocation = define(Kind{Code: "revocation_uncovered", severity: Warn,
		Says:   "A CA key in slot {subject} has revoked a certificate that no CRL covers.",
		remedy: "Programs still accept that certificate."})
)

const listWithin = 24 * time.Hour // after a revocation: CA/Browser Forum, Baseline Requirements, 4.9.7

// crlProblems reports what people have to do for the revocation lists. It needs no open slot.
func (v *Situation) crlProblems() (list []Problem) {
	if v.State.IsRehearsal() { // it signs none
		return nil
	}

	for _, l := range v.State.ActiveCRLs() {
		label, _ := issuing.KeyLabel(v.State, l.Slot, l.Key)
		key := fmt.Sprintf("key %s in slot %s", label, l.Slot)
		about := func(k *Kind) Problem {
			return k.problem("", l.Slot, l.Key).withLink(paths.CRL(l.Slot, l.Key), "Show CRL")
		}

		if !l.Settings.On {
			p := about(crlExpires).withText("The %s had its CRL in another slot, and signs none now.", key)
			list = append(list, p.addRemedy(`Switch CRLs on in this slot first, or end them with "keyferry keys crl disable".`))
			continue
		}

		if v.State.Unconfirmed(l) {
			list = append(list, about(crlUnconfirmed).withText("The %s may have signed CRLs that the cluster does not know.", key))
			continue
		}

		if presets.KeepsRootSettings(v.State, l) {
			p := about(crlLastsLong).withText("The CRLs of %s are valid for a year, although this CA is online.", key)
			list = append(list, p.addRemedy(`To shorten it, run "keyferry keys crl enable %s %s --days %d --automatic".`,
				text.ShellWord(l.Slot), text.ShellWord(label), presets.ProposeCRL(v.State, l).Days))
		}

		var toSign []Problem // the problems that signing a new CRL resolves
		if unlisted := l.Unlisted(); len(unlisted) > 0 {
			p := about(crlIncomplete).withText("The revocation list (CRL) of %s lacks %s.", key, words.Plural(len(unlisted), "revocation"))
			if slices.ContainsFunc(unlisted, func(r model.Revocation) bool { return v.Now.Sub(r.Time) > listWithin }) {
				p.Severity = Bad
			}
			toSign = append(toSign, p)
		}

		switch c := l.Current; {
		case len(c.DER) == 0 && len(toSign) > 0: // the problem above already asks for the first CRL
		case len(c.DER) == 0:
			toSign = append(toSign, about(crlExpires).withText("The %s has not signed a CRL yet.", key))
		case v.State.Renamed(l):
			toSign = append(toSign, about(crlExpires).withText("The revocation list (CRL) of %s has an earlier name of the CA.", key))
		case issuing.CRLSummary(v.State, l, v.Now).Current.OtherKeyID:
			toSign = append(toSign, about(crlExpires).withText("The revocation list (CRL) of %s has another key identifier than the CA's certificate.", key))
		case l.TooLong() && !issuing.CRLDue(c, v.Now):
			toSign = append(toSign, about(crlExpires).withText("The revocation list (CRL) of %s is valid for longer than the setting of %s.",
				key, words.Plural(l.Settings.Days, "day")))
		case l.MayLackParts() && !issuing.CRLDue(c, v.Now):
			toSign = append(toSign, about(crlExpires).withText("An imported CRL of %s may cover only some certificates.", key))
		case c.NextUpdate.IsZero():
			toSign = append(toSign, about(crlExpires).withText("The revocation list (CRL) of %s does not say when the next one is due.", key))
		case issuing.CRLDue(c, v.Now):
			toSign = append(toSign, v.expiry(about(crlExpires), "The revocation list (CRL) of "+key, c.NextUpdate, v.Now.After(c.NextUpdate)))
		}

		for _, p := range toSign {
			if l.MayLackParts() && l.Settings.Automatic {
				p = p.addRemedy("Automatic renewal waits for that, because an imported CRL may have further parts: import those first.")
			}
			if who := v.WhoOpens(l.Slot, l.Key); who != "" {
				p = p.addRemedy("%s", who)
			}
			list = append(list, p)
		}
	}

	return list
}

// uncoveredProblems reports the revocations that signing a new list would not publish.
func (v *Situation) uncoveredProblems() (list []Problem) {
	for _, fp := range slices.Sorted(maps.Keys(v.State.CRLs)) {
		l := v.State.CRLs[fp]
		label, listed := issuing.KeyLabel(v.State, l.Slot, fp)
		if _, destroyed := v.State.Destruction(l.Slot, fp); !listed || destroyed {
			continue
		}

		n := issuing.Uncovered(v.State, l, v.Now)
		why := "The CA had another name then. Put its earlier certificate back, and sign a new CRL. " +
			"If you publish a CRL under that name yourself, this alert ends when the certificates expire."
		if !l.Settings.On {
			n = len(l.Unlisted())
			why = "CRLs are switched off. Switch them on, and sign one. If a CA program has taken over, revoke there, and import its CRL."
		}
		if n > 0 {
			list = append(list, crlMissesRevocation.problem("", l.Slot, fp).withLink(paths.CRL(l.Slot, fp), "Show CRL").
				withText("No CRL covers %s of key %s in slot %s.", words.Plural(n, "revocation"), label, l.Slot).addRemedy("%s", why))
		}
	}

	return list
}

// WhoOpens says who must activate a slot before a key can sign. It is empty if the key can sign on some node now.
func (v *Situation) WhoOpens(label, fingerprint string) string {
	slot := v.State.Slots[label]
	var closed []model.Seat
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		if !v.State.Keys[label][node].List().Has(fingerprint) || (node != v.Node && !v.Seen[node].Answers) {
			continue
		}
		if slot.Seats[node].State == model.Active {
			return ""
		}
		closed = append(closed, slot.Seats[node])
	}

	if len(closed) == 0 {
		return "No node that has the key is online."
	}
	return fmt.Sprintf("Slot %s is closed, and %s.", label, coverage.WhoOpens(v.State, slot, closed[0]))
}

var revocationWaits = define(Kind{Code: "revocation_not_repeated", severity: Warn,
	Says:   "A revocation in slot {subject} was approved, but nothing is revoked yet.",
	remedy: "Programs still accept the certificate. Its requester has to repeat the command, or run it from the page of the request, before that expires."})

// approvedRevocationProblems reports the approved requests to revoke a certificate and sign a CRL. The last approval carries out a plain
// revocation, but not such a request: its requester has to repeat it.
func (v *Situation) approvedRevocationProblems() (list []Problem) {
	for _, id := range slices.Sorted(maps.Keys(v.State.Approvals)) {
		a := v.State.Approvals[id]
		if a.Act != model.ActSignCRL || a.StateAt(v.Now) != model.ApprovalWaiting {
			continue
		}

		act, kept := commands.Requested(a).(*commands.BeginAct)
		if !kept || act.Revokes.Entry.Serial == "" {
			continue
		}

		entry := act.Revokes.Entry
		if r, revoked := v.State.RevocationOf(entry.Issuer, entry.Serial, entry.Subject); revoked && r.Reason == entry.Reason {
			continue
		}
		if has, needs := fsm.Votes(v.State, a); has >= needs && needs > 0 {
			list = append(list, revocationWaits.problem("", a.Slot, id).withLink(paths.Approval(id), "Show request").
				withText("Request %s was approved, but the certificate with the serial number %s is not revoked yet.", id, entry.Serial))
		}
	}

	return list
}
