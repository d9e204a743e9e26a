package restoreflow

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
)

// The tokens of one slot can differ in their modes. A key that was only on the better guarded ones waits for such a token. This file has
// the sentences about that, for the plan and the steps.

// guardedPlace describes the tokens that are guarded well enough for a key.
func guardedPlace(slot model.Slot, tokens []model.LostToken, k model.LostKey) string {
	var nodes []string
	for _, t := range tokens {
		if !k.NeedsMoreThan(model.Vacancy{Mode: t.Mode, Kept: t.Kept}) {
			nodes = append(nodes, t.Node)
		}
	}

	place := "a token in manual mode"
	if split, known := slot.Newest(); k.Guard == model.Shared && known {
		place = fmt.Sprintf("a token that needs %d of the custodians %s", split.Threshold, text.And(split.Holders()))
	} else if k.Guard == model.Shared {
		place = "a token that custodians share"
	}

	if len(nodes) == 0 {
		return place
	}
	return place + ", as on " + text.And(slices.Compact(nodes))
}

// awaitsGuards says what a key waits for if this node's token is not guarded well enough for it, and returns "" otherwise.
func (r *round) awaitsGuards(k source) string {
	if !r.s.WeakensKey(k.Slot, r.m.Name(), k.Fingerprint) {
		return ""
	}

	lost := r.s.Backup.After.Slots[k.Slot]
	return "only for " + guardedPlace(r.s.Slots[k.Slot], lost.Access.Tokens, lost.Keys[k.Fingerprint]) +
		`. Continue the restore with the backups on such a node, or give this token that mode. ` +
		`To accept this token as it is, run "keyferry backup restore FILE --slot SLOT --key KEY", which needs a security officer`
}
