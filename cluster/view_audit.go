package cluster

import (
	"slices"
	"strings"
)

// shownEntries returns the entries of the whole audit log that the view s shows. Their wording decides nothing.
func (s *State) shownEntries(all []Entry) []Entry {
	legacy := slices.IndexFunc(all, func(e Entry) bool { return e.Scoped })
	if legacy < 0 {
		legacy = len(all)
	}
	h, shown := s.Hidden(), s.shownLegacyEntries(all[:legacy])
	var none List[string]
	visible := map[List[string]]List[string]{} // few lists occur
	for _, e := range all[legacy:] {
		slots, known := visible[e.Slots]
		if !known {
			slots = ListOf(slices.DeleteFunc(e.Slots.Items(), h.Slot)...)
			visible[e.Slots] = slots
		}
		noun, name, _ := strings.Cut(e.Object, "/")
		_, inSlot := creatingActs[noun]
		unplaced := e.Slots == none && (e.Keys != none || inSlot && noun != "approval" && !s.hasObject(noun, name))
		failed := e.ActID != "" && e.Reason == "" && (e.Result == Failed || e.Result == Refused)
		switch {
		case h.Objects[e.Object], unplaced, slots != e.Slots && (slots == none || noun == "approval"):
			continue
		case slots != e.Slots: // the people of the other slots must not miss what was done with those
			e.Detail, e.Reason, e.Values, e.Scope = withheld, "", "", Scope{Scoped: true, Slots: slots}
		case h.Mentions(e.Values), failed && slots == none, e.Act == NoteForwarded, e.Act == NoteForged: // errors and paths can name anything
			e.Detail, e.Reason, e.Values = withheld, "", ""
		case failed || noun != "slot":
			e.Detail = h.Redact(e.Detail)
		}
		shown = append(shown, e)
	}
	return shown
}

const withheld = "the details are not shown, because they may name an isolated slot"
