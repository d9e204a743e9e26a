package views

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// An audit entry from before protocol 6 has no Scope. A view finds the entry's slot from its object and its text, and hides the entry
// if that fails.

// creatingActs has the kinds of objects that belong to slots, each with the act whose entry names the slot, if there is one.
var creatingActs = map[string]string{
	"signing-client": model.ActSigningAdd, "package": "package.record", "approval": "approval.request", "app": "", "escrow": "",
}

// shownLegacyEntries returns the entries without a Scope that the view s shows.
func shownLegacyEntries(s *state.State, all []model.Entry) (shown []model.Entry) {
	h := s.Hidden()
	c := concealer{s.Whole(), h}
	// The first pass collects what the texts reveal. created has the objects whose slot is known from the entry that created them. hidden
	// has the objects and the IDs of acts of which some entry mentions something hidden.
	created := map[string]bool{}
	hidden := map[string]bool{}
	for i := range all {
		e := &all[i]
		noun, _, _ := strings.Cut(e.Object, "/")
		if noun == "slot" {
			continue
		}
		if e.Act == creatingActs[noun] {
			created[e.Object] = noun != "approval" || !strings.HasPrefix(e.Detail, "app.") // a request about an application names no slot
		}
		if h.Mentions(e.Detail) || h.Mentions(e.Values) {
			hidden[e.Object] = true
			hidden[e.ActID] = e.ActID != ""
		}
	}

	for _, e := range all {
		noun, name, _ := strings.Cut(e.Object, "/")
		_, inSlot := creatingActs[noun]
		switch {
		case h.Objects[e.Object]:
			continue
		case noun == "slot": // the people of a visible slot must see what was done with it
			if h.NamesSlot(e.Detail) || slices.ContainsFunc(strings.Split(e.Values, model.ValueSeparator), h.Slot) {
				e.Detail = "the details name an isolated slot"
				e.Reason = ""
				e.Values = ""
			}
		// The view does not have the object. Its entries are shown only if the log has its creation, and no entry mentions something
		// hidden.
		case inSlot && !hasObject(s, noun, name) && (hidden[e.Object] || !created[e.Object]):
			continue
		case hidden[e.ActID] || (hidden[e.Object] && (h.Mentions(e.Detail) || h.Mentions(e.Values))):
			continue
		case e.Act == "signing.report" && hidden[e.Object] && !showsKeyIn(s, e.Detail): // the client has changed its slot
			e.Detail = "the details may name a key of an isolated slot"
		}

		if c.reveals(e) {
			e.Detail = "the details may name something in an isolated slot"
			e.Reason = ""
			e.Values = ""
		}
		shown = append(shown, e)
	}

	return shown
}

// showsKeyIn reports whether s lists the key whose fingerprint is last in parentheses in a text.
func showsKeyIn(s *state.State, text string) bool {
	fingerprint, _, _ := strings.Cut(text[strings.LastIndex(text, "(")+1:], ")")
	for _, nodes := range s.Keys {
		for _, held := range nodes {
			if held.List().Has(fingerprint) {
				return true
			}
		}
	}
	return false
}

// hasObject reports whether s has the record of an object of creatingActs.
func hasObject(s *state.State, noun, name string) bool {
	switch noun {
	case "app":
		return s.Apps[name].Name != ""
	case "escrow":
		return s.Escrow.Keys[name].Slot != "" || s.Escrow.Masters[name].Slot != ""
	case "approval":
		return s.Approvals[name].ID != ""
	}
	return s.SlotsOfObject(noun + "/" + name)[0] != ""
}
