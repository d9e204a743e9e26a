package situation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/webconf/paths"
)

// LimitProblems are slots whose HSM does not let keys leave or come. It matters where keys are to be copied automatically.
func (v *Situation) LimitProblems() (list []Problem) {
	byslot := map[string][]modules.KeyLimit{}
	for _, l := range v.Limits {
		byslot[l.Slot] = append(byslot[l.Slot], l)
	}
	for _, s := range v.Slots {
		limits := byslot[s.Label]
		if len(limits) == 0 {
			continue
		}
		text, remedy := LimitWords(v.Node, s.Label, limits)
		severity := Info
		if !limits[0].Fixed { // otherwise there is nothing to do, and coverage reports the keys that are missing
			remedy += " After you have changed the HSM, test the slot again."
			if slot := v.State.Slots[s.Label]; slot.Sync.Mode == cluster.Automatic && len(slot.Seats) > 1 {
				severity = Warn
			}
		}
		list = append(list, Problem{hsmLimits.of(v.Node, s.Label), severity, text, remedy, paths.SlotToken(s.Label) + "#test", "Show slot"})
	}
	return append(list, v.GapProblems()...)
}

// LimitWords say what the HSM of a node does not let the private keys of a slot do, and what can be done.
func LimitWords(node, slot string, limits []modules.KeyLimit) (text, remedy string) {
	text = fmt.Sprintf("The HSM of %s lets no private keys leave slot %s. Keys can be copied to it, but not to other nodes.", node, slot)
	switch {
	case len(limits) > 1:
		text = fmt.Sprintf("Private keys of slot %s can be copied neither to %s nor from it.", slot, node)
	case limits[0].Way == hsm.OnlyReceive:
		text = fmt.Sprintf("The HSM of %s takes no private keys from other nodes into slot %s.", node, slot)
	}
	for _, l := range limits {
		for _, part := range []string{l.Remedy, l.Why} {
			if part != "" && !strings.Contains(remedy, part) {
				remedy = strings.TrimSpace(remedy + " " + part)
			}
		}
	}
	return text, remedy
}

// GapProblems are slots on HSMs that wrap keys in different ways.
func (v *Situation) GapProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		slot := v.State.Slots[label]
		for _, g := range coverage.Gaps(slot) {
			severity := Info
			if slot.Sync.Mode == cluster.Automatic {
				severity = Warn
			}
			text := fmt.Sprintf("Keys of slot %s cannot be copied from %s to %s.", label, coverage.ListOf(g.From), coverage.ListOf(g.To))
			list = append(list, Problem{hsmsDiffer.of("", label), severity, text, words.Sentence(g.Why), "/hsm", "Show HSMs"})
		}
	}
	return list
}
