package readiness

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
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
		first := open[0].name
		return Advice{Detail: "There is none on " + namesOf(open) + ". Add the slots there.", Action: "Add slots to " + first, Path: s.PageOn(first, paths.AddSlots),
			Command: s.runOn("keyferry slots create --all", open)}
	})
}

func (s *survey) key() finding {
	if n := s.figures.Keys.All; n > 0 {
		return among(s.slotsWithoutCopy(), "The cluster has "+text.Plural(n, "key")+".", s.explainNoCopy)
	}

	const none = "there is no key"
	node, path := s.placeForKey()
	if path == "" {
		return lacks(none, Advice{Detail: "It needs an active slot first.", Action: "Show slots", Path: paths.Slots, Command: "keyferry slots list"})
	}
	return lacks(none, Advice{Detail: "Create one, or import it.", Action: "Create key", Path: path,
		Command: s.runOnOneOf("keyferry keys create SLOT LABEL", []string{node})})
}

// slotsWithoutCopy returns the slots in which a key is meant for further nodes, and no key has reached a second one.
// It goes by what the nodes last listed, so that closing a slot changes nothing.
func (s *survey) slotsWithoutCopy() (facts []fact) {
	copied := map[string]bool{}
	awaited := map[string]bool{}
	for i := range s.Coverage {
		switch k := &s.Coverage[i]; {
		case len(k.Holders) > 1:
			copied[k.Slot] = true
		case k.Accepted == nil && !awaited[k.Slot]:
			awaited[k.Slot] = hasOtherTaker(s.State.Slots[k.Slot], k.Holders)
		}
	}

	for _, label := range s.SlotLabels() {
		if awaited[label] && !copied[label] {
			facts = append(facts, fact{slot: label, id: "no key of the slot of " + instant(s.State.Slots[label].Created) + " has been copied"})
		}
	}
	return facts
}

// hasOtherTaker reports whether a slot's keys are meant for a node that is not among the holders.
func hasOtherTaker(slot model.Slot, holders []string) bool {
	for node := range slot.Seats {
		if slot.Sync.Takes(node) && !slices.Contains(holders, node) {
			return true
		}
	}
	return false
}

func (s *survey) explainNoCopy(open []fact) Advice {
	first := open[0].slot
	detail := "No key of " + slotsNamed(slotsOf(open)) + " has reached a second node."
	if slices.ContainsFunc(s.Waiting, func(w keysync.Waiting) bool { return w.Slot == first && len(w.Releases) > 0 }) {
		return Advice{Detail: detail + " A crypto officer has to release the keys of " + first + ".", Action: "Release keys", Path: paths.Approvals,
			Command: "keyferry sync release " + text.ShellWord(first) + " --all"}
	}
	return Advice{Detail: detail + " The page of each key shows why, and what to do.", Action: "Show keys",
		Path: situation.KeyFilter{Slot: first}.Path(paths.KeysByNode)}
}

// placeForKey returns a node with an active slot, this one if possible, and its page that creates a key. Both are empty if there is none.
func (s *survey) placeForKey() (node, path string) {
	for _, slot := range s.figures.Slots {
		if slices.Contains(slot.Active, s.Node) {
			return s.Node, "/new-key"
		}
	}

	for _, label := range s.SlotLabels() {
		if nodes := s.Tokens(label).Where(situation.Token.Active).Nodes(); len(nodes) > 0 {
			return nodes[0], s.PageOn(nodes[0], paths.Slot(label)+"/new-key")
		}
	}
	return "", ""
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

// keyDomain is about the slots that have or may get the key of a CA. Making keys non-extractable protects them as well as a domain does.
func (s *survey) keyDomain() finding {
	var facts []fact
	applies := false
	for _, label := range s.SlotLabels() {
		slot := s.State.Slots[label]
		if !slot.Settings.Allows(model.UseNewCA) && !slot.Settings.Allows(model.UseCA) && !s.holdsCAKey(label) {
			continue
		}

		applies = true
		for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
			inDomain := slot.Domain.ID != "" && !slot.OutsideDomain(node)
			if !inDomain && !slot.Sync.Seal && s.codeIsKnown(slot, node) {
				facts = append(facts, tokenFact(slot, node, "has a known code and no key domain"))
			}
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
	}
	return a
}

// nodesOf returns the sorted names of the nodes that have a slot.
func (s *survey) nodesOf(label string) []string {
	return slices.Sorted(maps.Keys(s.State.Slots[label].Seats))
}

// codeIsKnown reports whether a person or an application has the code of a token.
func (s *survey) codeIsKnown(slot model.Slot, node string) bool {
	if seat := slot.Seats[node]; seat.Mode == model.Manual || seat.Adopted || len(seat.KnownTo.Items()) > 0 {
		return true
	}

	for _, app := range s.State.Apps {
		if app.Delivery.Delivers() && app.On(node) && slices.Contains(app.Slots, slot.Label) {
			return true
		}
	}
	return false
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
