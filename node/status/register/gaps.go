package register

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Gap says what a list of certificates may lack.
type Gap struct {
	Code string `json:"code"` // one of closed, unread, names, full, upgrade, restore, recovery, rollback or rejoin
	Note string `json:"note"` // for people
}

// ClosedSlots returns the slots that are active on no node that is online.
func ClosedSlots(s *situation.Situation) map[string]bool {
	closed := map[string]bool{}
	for label, slot := range s.State.Slots {
		closed[label] = true
		for node, seat := range slot.Seats {
			if seat.State == model.Active && (node == s.Node || s.Seen[node].Answers) {
				closed[label] = false
			}
		}
	}
	return closed
}

// Gaps returns what the result of Select may lack.
func (r *Register) Gaps(f Filter) []Gap {
	gaps := []Gap{}
	closed := map[string]bool{}
	unread := map[string]bool{}
	nameless := 0
	signs := false
	for _, c := range r.All {
		if !c.isIn(f.Slot) {
			continue
		}

		signs = signs || !c.Signed.IsZero() || (c.CA && c.Key != "")
		if c.Unchecked {
			closed[c.Slot] = true
		}
		if c.lacksNames() {
			nameless++
		}
		if c.IsCurrent() && c.brief != nil && c.brief.IssuerName == "" && c.parent == nil && !c.SelfSigned && c.State != Placeholder {
			unread[c.Slot] = true
		}
	}

	if len(closed) > 0 {
		gaps = append(gaps, Gap{"closed", fmt.Sprintf("Not checked: %s %s closed. The list has what was last reported.",
			slotNames(closed), words.Are(len(closed)))})
	}
	if len(unread) > 0 {
		gaps = append(gaps, Gap{"unread", fmt.Sprintf("The list may lack issuers of the certificates in %s. They are known on a node that has "+
			"read the token since it started.", slotNames(unread))})
	}
	if f.Text != "" && nameless > 0 {
		gaps = append(gaps, Gap{"names", fmt.Sprintf("The alternative names of %s were not searched, because they are only on a token that %s has "+
			"not read, or in old files of the audit log.", words.Plural(nameless, "certificate"), r.s.Node)})
	}
	if signs {
		gaps = append(gaps, lostRecords(r.s.State.Whole())...)
	}
	return gaps
}

func slotNames(slots map[string]bool) string {
	labels := slices.Sorted(maps.Keys(slots))
	if len(labels) == 1 {
		return "slot " + labels[0]
	}
	return "the slots " + words.And(labels)
}

// lostRecords returns the reasons why the cluster may have signed certificates that it has no record of.
func lostRecords(s *state.State) (gaps []Gap) {
	add := func(code, format string, args ...any) { gaps = append(gaps, Gap{code, fmt.Sprintf(format, args...)}) }

	if len(s.Issued) >= model.MaxIssued {
		add("full", "The cluster keeps %d records of signed certificates, and drops those that expire first. An export of the audit log has all.", model.MaxIssued)
	} else if predatesRecords(s) {
		add("upgrade", "Of the certificates that an early release has signed, only the last 20 of each CA are listed. An export of the audit log has all.")
	}

	for _, lost := range histories.Of(s) {
		gaps = append(gaps, Gap{string(lost.Cause), histories.Warning(lost, "Signed certificates")})
	}
	return gaps
}

// predatesRecords reports whether a CA key has signed certificates before the cluster began to record all of them.
func predatesRecords(s *state.State) bool {
	return slices.ContainsFunc(s.Certificates, func(r model.CertificateRecord) bool {
		if r.As != model.KeptIssued || (len(s.Issued) > 0 && !r.Time.Before(s.Issued[0].Time)) {
			return false
		}

		// The oldest record is also gone once a renewal has kept its serial number.
		b := briefIn(r)
		return b != nil && !slices.ContainsFunc(s.Issued, func(i model.IssuedCertificate) bool { return i.Key == r.Key && i.Serial == b.Serial })
	})
}
