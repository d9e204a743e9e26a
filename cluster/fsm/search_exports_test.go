//go:build !race

package fsm_test

import (
	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Moves on exports, as in node/keys/export. The coalition has the recipient's private key.

var exportMoves = []generator{
	{"open export", onCopies | onPeople, func(w *world, add adder) {
		for _, label := range w.slots() {
			add("from "+label, func(t *turn) bool {
				open := SampleOpening(label, prints[root])
				t.opener = ""
				if !NeedsApproval(t.s, open, t.who, nodes[t.members()[0]], Clock(t.s)) {
					t.opener = t.who.Name
				}
				return len(t.s.Exports) == 0 && t.command(open)
			})
		}
	}},
	{"close export", 0, func(w *world, add adder) {
		for _, e := range state.OpenExports(w.s, Clock(w.s)) {
			add("from "+e.Slot, sends(&commands.CloseExport{Slot: e.Slot}))
		}
	}},
	{"export", onCopies | onPeople | onAPI, func(w *world, add adder) {
		for _, p := range w.placesWith(root) {
			add("from "+p.String(), func(t *turn) bool {
				begin := SampleExport(p.slot, prints[root])
				begin.Kinds = model.ListOf(t.s.KeyKind(p.slot, prints[root]))
				return t.act(p.node, *begin, func() {
					t.worksWith(root)
					t.done |= exportsKey
					if t.who.Name == t.opener {
						t.done |= exportsAlone
					}
				})
			})
		}
	}},
}
