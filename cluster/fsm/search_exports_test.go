//go:build !race

package fsm_test

import . "github.com/keyferry/keyferry/cluster/fsm"

// Moves on exports, as in node/keys/export. The coalition has the recipient's private key.

var exportMoves = []generator{
	{"open export", onCopies | onPeople, func(w *world, add adder) {
		for _, label := range w.slots() {
			add("from "+label, func(t *turn) bool {
				open := SampleOpening(label, prints[root])
				t.opener = ""
				if !t.s.NeedsApproval(open, t.who, nodes[t.members()[0]], t.s.Clock()) {
					t.opener = t.who.Name
				}
				return len(t.s.Exports) == 0 && t.command(open)
			})
		}
	}},
	{"close export", 0, func(w *world, add adder) {
		for _, e := range OpenExports(w.s, w.s.Clock()) {
			add("from "+e.Slot, sends(&CloseExport{Slot: e.Slot}))
		}
	}},
	{"export", onCopies | onPeople | onAPI, func(w *world, add adder) {
		for _, p := range w.placesWith(root) {
			add("from "+p.String(), func(t *turn) bool {
				begin := SampleExport(p.slot, prints[root])
				begin.Kinds = ListOf(t.s.KeyKind(p.slot, prints[root]))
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
