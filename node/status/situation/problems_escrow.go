package situation

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file reports what keeps keys from being recovered from escrow.

var (
	showEscrow = link{paths.Escrow, "Show escrow"}
	masterLost = define(Kind{Code: "escrow_master_lost", severity: Bad, link: showEscrow,
		Says:   "No HSM has a master escrow key of slot {subject} any more.",
		remedy: "Restore this key to slot {subject} from a backup."})
	escrowFailed     = define(Kind{Code: "escrow_copy_failed", severity: Bad, link: showEscrow, Says: "Copies in escrow have failed their check."})
	escrowUnverified = define(Kind{Code: "escrow_unverified", severity: Warn, link: showEscrow, Says: "Copies in escrow are not verified."})
)

// verifyTimeout is the age from which an unverified copy is reported.
const verifyTimeout = time.Minute

// escrowProblems reports lost master escrow keys that keys in escrow need, failed copies, and unverified copies by what they wait for.
func (v *Situation) escrowProblems() (list []Problem) {
	s := v.State
	for _, m := range escrow.Lost(s) {
		list = append(list, masterLost.problem("", m.Slot).
			withText("No HSM has the master escrow key %s any more, so %s in escrow cannot be recovered.", m.Label, words.Plural(m.Keys, "key")))
	}

	var failed []string
	waiting := map[string]int{}
	for fp, e := range s.Escrow.Keys {
		switch state := s.EscrowVerdict(e); {
		case state == model.EscrowFailed:
			failed = append(failed, fp)
		// The copy is good, or too new to be reported.
		case state.Good(), v.Now.Sub(e.Time) < verifyTimeout:
		case len(escrow.Holders(s, s.Escrow.Masters[e.Master].Slot, e.Master)) > 0: // otherwise masterLost covers it
			waiting[coverage.EscrowCopyOf(s, fp).Needs]++
		}
	}

	if len(failed) == 1 {
		fp := failed[0]
		list = append(list, escrowFailed.problem("", "").withLink(paths.Escrow+"/keys/"+fp, "Show the copy").
			withText("The copy of the key %s in escrow %s", s.Escrow.Keys[fp].Label, coverage.EscrowCopyOf(s, fp).Words()+".").
			addRemedy("Do not rely on it. Add the key to escrow again, on a node that has it."))
	} else if len(failed) > 1 {
		list = append(list, escrowFailed.problem("", "").withText("The copies of %d keys in escrow have failed their check.", len(failed)).
			addRemedy("Do not rely on them. Add each key to escrow again, on a node that has it."))
	}

	for _, needs := range slices.Sorted(maps.Keys(waiting)) {
		list = append(list, escrowUnverified.problem("", "").withText("Escrow is not verified for %s.", words.Plural(waiting[needs], "key")).
			addRemedy("To verify the copies, %s.", needs))
	}
	return list
}
