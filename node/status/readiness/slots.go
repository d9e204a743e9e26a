package readiness

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/exposure"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/paths"
)

func (s *survey) slot() finding {
	if !slices.ContainsFunc(s.figures.Slots, func(slot figures.Slot) bool { return slot.Tokens() > 0 }) {
		return lacks("there is no slot", Advice{Detail: "There is none yet.", Action: "Create slot", Path: "/new-slot", Command: "keyferry slots create SLOT"})
	}

	var bare []fact
	for _, name := range s.figures.Bare {
		bare = append(bare, s.nodeFact("", name, "has no slot"))
	}

	return among(bare, "The cluster has "+text.Plural(len(s.figures.Slots), "slot")+".", func(open []fact) Advice {
		found := "There is none on " + namesOf(open) + "."
		return s.orRequest(s.addSlots(found+" Add the slots there.", open), found, model.ActSlotCreate, open)
	})
}

// addSlots is the advice for nodes without a slot.
func (s *survey) addSlots(detail string, open []fact) Advice {
	first := open[0].name
	return Advice{Detail: detail, Action: "Add slots to " + first, Path: s.PageOn(first, paths.AddSlots), Command: s.runOn("keyferry slots create --all", open)}
}

func (s *survey) hardware() finding {
	var facts []fact
	tokens := 0
	for _, label := range s.SlotLabels() {
		slot := s.State.Slots[label]
		for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
			tokens++
			if slot.Seats[node].Software {
				facts = append(facts, tokenFact(slot, node, "is software"))
			}
		}
	}

	if tokens == 0 {
		return finding{}
	}
	return among(facts, "No token is known to be software.", func(open []fact) Advice {
		return Advice{Detail: fmt.Sprintf("There are software tokens in %s, on %s.", slotsNamed(slotsOf(open)), namesOf(open)),
			Action: "Move keys to an HSM", Path: "/guides/move-to-another-hsm", Command: s.runOn("keyferry hsm modules add LIBRARY NICKNAME", open)}
	})
}

// keyDomain is about the slots that have or may get the key of a CA. Non-extractable keys are protected as well as those in a domain.
func (s *survey) keyDomain() finding {
	var facts []fact
	applies := false
	for _, label := range s.SlotLabels() {
		slot := s.State.Slots[label]
		if !exposure.AllowsCAKeys(slot) && !s.holdsCAKey(label) && !exposure.HoldsExtractableCAKey(s.State, label) {
			continue
		}

		applies = true
		for _, node := range exposure.Unprotected(s.State, label) {
			facts = append(facts, tokenFact(slot, node, "has a known code and no key domain"))
		}
	}

	if !applies {
		return finding{}
	}
	return among(facts, "No code that people or applications know can take the key of a CA.", s.explainDomain)
}

func (s *survey) explainDomain(open []fact) Advice {
	first := open[0]
	a := Advice{Detail: "People or applications know the code of " + slotsNamed(slotsOf(open)) + ", and no key domain protects CA keys there.",
		Action: "Create key domain for " + first.slot, Path: s.PageOn(first.name, paths.Slot(first.slot)+"/domain"),
		Command: s.runOnOneOf("keyferry domains create "+text.ShellWord(first.slot), s.nodesOf(first.slot))}
	if s.State.Slots[first.slot].Domain.ID != "" {
		outside := inSlot(open, first.slot)
		a.Action = "Join the key domain on " + first.name
		a.Detail = "People or applications know the code of slot " + first.slot + ", which is outside its key domain on " + namesOf(outside) + "."
		a.Command = s.runOn("keyferry domains join "+text.ShellWord(first.slot), outside)
		return s.orRequest(a, a.Detail, "domain.join", outside)
	}

	if advice := exposure.AdviceWithoutDomain(s.State.Slots[first.slot]); advice != "" {
		return Advice{Detail: a.Detail + " " + advice + " If they stay, accept this item.", Action: "Move keys to another HSM", Path: "/guides/move-to-another-hsm"}
	}
	if s.State.Slots[first.slot].Sync.SealsKeyPairs() {
		return Advice{Detail: a.Detail + " " + exposure.AdviceWhileSealing, Action: "Show slot " + first.slot, Path: paths.Slot(first.slot),
			Command: "keyferry slots sync " + text.ShellWord(first.slot)}
	}
	return a
}

// nodesOf returns the sorted names of the nodes that have a slot.
func (s *survey) nodesOf(label string) []string {
	return slices.Sorted(maps.Keys(s.State.Slots[label].Seats))
}

func (s *survey) spareCode() finding {
	var facts []fact
	applies := false
	for _, label := range s.SlotLabels() {
		domain := s.State.Slots[label].Domain
		if domain.ID == "" {
			continue
		}

		applies = true
		if !backups.HasAnySpare(domain) {
			facts = append(facts, fact{slot: label, id: "key domain " + domain.ID + " has no spare code"})
		}
	}

	if !applies {
		return finding{}
	}
	return among(facts, "Each key domain has one.", func(open []fact) Advice {
		first := open[0].slot
		return Advice{Detail: "There is none for " + slotsNamed(slotsOf(open)) + ".", Action: "Create spare code for " + first,
			Path: paths.Slot(first) + "/domain#spare", Command: s.runOnOneOf("keyferry domains spare "+text.ShellWord(first), s.nodesOf(first))}
	})
}
