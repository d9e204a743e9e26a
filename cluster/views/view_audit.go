package views

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file filters the audit log for a view (view.go). It drops the entries about hidden slots, and withholds the details of entries
// that may name one.

// shownEntries returns the entries of the whole audit log that the view s shows. Whether an entry with a Scope is shown does not depend
// on its wording.
func shownEntries(s *state.State, all []model.Entry) []model.Entry {
	legacy := slices.IndexFunc(all, func(e model.Entry) bool { return e.Scoped })
	if legacy < 0 {
		legacy = len(all)
	}

	h := s.Hidden()
	c := concealer{s.Whole(), h}
	shown := shownLegacyEntries(s, all[:legacy])
	var none model.List[string]
	visible := map[model.List[string]]model.List[string]{} // cache: few different lists occur
	for _, e := range all[legacy:] {
		slots, known := visible[e.Slots]
		if !known {
			slots = model.ListOf(slices.DeleteFunc(e.Slots.Items(), h.Slot)...)
			visible[e.Slots] = slots
		}

		// slots now has the entry's visible slots, so slots != e.Slots means that the entry names a hidden one. An entry is unplaced if it
		// names no slot, but is about keys, or about an object that belongs to a slot and that the view does not have. Its slot is then
		// unknown, and may be hidden. failed is set for an act that has ended with an error in free text.
		noun, name, _ := strings.Cut(e.Object, "/")
		_, inSlot := creatingActs[noun]
		unplaced := e.Slots == none && (e.Keys != none || (inSlot && noun != "approval" && !hasObject(s, noun, name)))
		failed := e.ActID != "" && e.Reason == "" && (e.Result == model.Failed || e.Result == model.Refused)
		switch {
		case noun == "slot" && h.Slot(name) && slots != none: // a key of a visible slot has signed there, or was restored there
			e.Object = "slot/" + access.Concealed
			e = withhold(s, e, slots, e.Related[:strings.Index(e.Related, "/")+1])
		// Drop an entry about a hidden object, an unplaced entry, one about hidden slots only, and a request that names any hidden slot.
		case h.Objects[e.Object], unplaced, slots != e.Slots && (slots == none || noun == "approval"):
			continue
		case slots != e.Slots, // the people of the visible slots must see what was done with them
			c.reveals(e), failed && slots == none, // errors and paths can name anything
			e.Act == model.NoteForwarded, e.Act == model.NoteForged, e.Act == model.NoteDenied:
			e = withhold(s, e, slots, "")
		case failed || noun != "slot":
			e.Detail = h.Redact(e.Detail)
		}

		shown = append(shown, e)
	}

	return shown
}

// withhold returns an entry without its details, and with only the keys of the given slots. related replaces its Scope.Related.
func withhold(s *state.State, e model.Entry, slots model.List[string], related string) model.Entry {
	keys := slices.DeleteFunc(e.Keys.Items(), func(fp string) bool { return !s.AnyKnows(slots.Items(), fp) })
	e.Detail = "the details are not shown, because they may name an isolated slot"
	e.Reason = ""
	e.Values = ""
	e.Scope = model.Scope{Scoped: true, Slots: slots, Keys: model.ListOf(keys...), Related: related}
	return e
}
