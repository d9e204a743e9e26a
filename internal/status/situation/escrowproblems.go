package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/escrow"
	"github.com/keyferry/keyferry/webconf/paths"
)

// escrowProblems are master escrow keys that the HSMs have lost, while keys in escrow need them, and copies that are not verified.
func (v *Situation) escrowProblems() []Problem {
	var list []Problem
	for _, m := range escrow.Lost(v.State) {
		list = append(list, Problem{masterLost.of("", m.Slot), Bad, fmt.Sprintf("No HSM has the master escrow key %s any more, so %s in escrow cannot be recovered.", m.Label, words.Plural(m.Keys, "key")),
			fmt.Sprintf("Restore this key to slot %s from a backup.", m.Slot), paths.Escrow, "Show escrow"})
	}
	return append(list, v.copyProblems()...)
}

// verifyTime is how long a new copy may take to be verified before that is a problem.
const verifyTime = time.Minute

// copyProblems are the copies that have failed, and those that wait, by what they wait for.
func (v *Situation) copyProblems() (list []Problem) {
	s := v.State
	var failed []string
	waiting := map[string]int{}
	for fp, e := range s.Escrow.Keys {
		switch state := s.EscrowVerdict(e); {
		case state == cluster.EscrowFailed:
			failed = append(failed, fp)
		case state.Good(), s.Protocol() < cluster.ProtocolVerified, v.Now.Sub(e.Time) < verifyTime:
		case len(escrow.Holders(s, s.Escrow.Masters[e.Master].Slot, e.Master)) > 0: // a lost master escrow key is a problem of its own
			waiting[coverage.EscrowCopyOf(s, fp).Needs]++
		}
	}
	if len(failed) == 1 {
		fp := failed[0]
		list = append(list, Problem{escrowFailed.of("", ""), Bad, fmt.Sprintf("The copy of the key %s in escrow %s.", s.Escrow.Keys[fp].Label, coverage.EscrowCopyOf(s, fp).Words()),
			"Do not rely on it. Add the key to escrow again, on a node that has it.", paths.Escrow + "/keys/" + fp, "Show the copy"})
	} else if len(failed) > 1 {
		list = append(list, Problem{escrowFailed.of("", ""), Bad, fmt.Sprintf("The copies of %s in escrow have failed their check.", words.Plural(len(failed), "key")),
			"Do not rely on them. Add each key to escrow again, on a node that has it.", paths.Escrow, "Show escrow"})
	}
	for _, needs := range slices.Sorted(maps.Keys(waiting)) {
		list = append(list, Problem{escrowUnverified.of("", ""), Warn, fmt.Sprintf("Escrow is not verified for %s.", words.Plural(waiting[needs], "key")),
			"To verify the copies, " + needs + ".", paths.Escrow, "Show escrow"})
	}
	return list
}
