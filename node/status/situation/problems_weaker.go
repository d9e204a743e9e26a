package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
)

var tokenWeaker = define(Kind{Code: "token_weaker", severity: Warn, Plain: true,
	Says:   "Slot {subject} is easier to activate on {node} than on other nodes.",
	plural: "Slots are easier to activate on {nodes} than on other nodes: {subjects}.",
	remedy: "The keys of a slot are only as safe as its weakest token. Give this token the protection of the others, or remove it from the slot."})

// weakerTokenProblems reports the tokens that open their slot's keys more easily than another token does.
func (v *Situation) weakerTokenProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		slot := v.State.Slots[label]
		for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
			if weakness := slots.WeaknessOf(slot, node); weakness != slots.NotWeaker {
				list = append(list, v.weakerProblem(label, node, weakness))
			}
		}
	}
	return list
}

// AwaitsCurrentCode reports whether custodians cannot give a token their code yet, because its node does not have the one to replace.
func (v *Situation) AwaitsCurrentCode(label, node string) bool {
	slot := v.State.Slots[label]
	seat := slot.Seats[node]
	if !slot.Due(node) || seat.Mode != model.Manual || seat.Kept {
		return false
	}

	return !slices.ContainsFunc(v.NeedsOf(node), func(n acts.ShareNeed) bool { return n.Slot == label && n.Purpose == acts.ForSwitching })
}

func (v *Situation) weakerProblem(label, node string, weakness slots.Weakness) Problem {
	slot := v.State.Slots[label]
	p := tokenWeaker.problem(node, label)

	switch {
	case weakness == slots.Unattended: // somebody has confirmed this, so it is only a note
		return p.withSeverity(Info).withLink(v.PageOn(node, paths.Slot(label)+"/mode"), "Change mode").
			withText("%s activates slot %s automatically, although people must enter its authentication code on other nodes.", node, label)
	case weakness == slots.EarlierSplit:
		p = p.withText("Slot %s has an earlier shared code on %s, which needs fewer custodians or no smart cards.", label, node)
	case slot.Seats[node].Mode == model.Manual && !slot.Seats[node].Kept:
		p = p.withText("One authentication code activates slot %s on %s, although other nodes need its custodians.", label, node)
	default:
		p = p.withText("%s activates slot %s automatically, although other nodes need its custodians.", node, label)
	}

	if v.AwaitsCurrentCode(label, node) {
		return p.withLink(paths.Custody(label)+"#prepare", "Enter the current code").
			withRemedy("First enter the current code of this token, and choose “Save code for custodians”. " +
				"It then gets the shared code once enough custodians have taken part under Slots.")
	}
	if slot.Due(node) {
		return p.withLink(paths.Custody(label), "Show custodians").
			withRemedy("The token gets the new shared code once enough custodians have taken part under Slots.")
	}
	return p.withLink(paths.Custody(label), "Set custodians").
		withRemedy("Set the custodians of the slot again, with a new code for all its tokens. Or remove this token from the slot.")
}
