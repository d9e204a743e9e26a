package figures

import (
	"fmt"

	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// KeyFigure counts the keys of the cluster by the state of their copies.
func (in Inventory) KeyFigure() Figure { return keyFigure(in.v, in.Keys, in.Bare) }

// keyFigure words the keys of a slot or of the cluster. bare has the nodes without any slot.
func keyFigure(v *situation.Situation, k situation.KeyCounts, bare situation.SomeNodes) Figure {
	switch {
	case k.All+k.Vanished == 0:
		return Figure{Mark: Neutral("No keys")}
	case k.Complete == k.All && k.Vanished == 0:
		return unlessStale(v, fraction(k.All, k.All, "complete", completeMark(k, bare)))
	}

	parts := situation.NonEmpty(situation.Part{Count: k.Complete, State: "complete"}, situation.Part{Count: k.Vanished, State: "vanished"})
	f := breakdown("key", keyTone(v, k), append(parts, k.Exceptions()...))
	if k.AtRisk > k.Confined && f.Mark.Tone != bad { // the parts name the confined keys
		f.Mark.Word += "; " + singleCopies(k)
	}
	if f.Mark.Tone == mute && k.Unconfirmed.Count+k.Updating == 0 {
		return intended(f)
	}
	return f
}

// keyTone rates keys of which some are not complete. A closed slot takes no key away, so it is no fault here: the figure of the slots has it.
func keyTone(v *situation.Situation, k situation.KeyCounts) string {
	switch {
	case k.Vanished+k.Incomplete.Count > 0, k.Missing.Count > 0 && !v.OnlyUnreleased():
		return bad
	case k.Missing.Count+k.Confined+k.AtRisk > 0:
		return warn
	}
	return mute
}

// completeMark qualifies keys that are all on all their nodes.
func completeMark(k situation.KeyCounts, bare situation.SomeNodes) words.Mark {
	switch {
	case k.AtRisk > 0:
		return Mark(warn, singleCopies(k))
	case len(bare) > 0:
		return Neutral("None on " + bare.String())
	case k.Fewest == 1 && k.Hidden == 0:
		return Neutral("No second copy of some")
	}
	return Mark(ok, "On all their nodes")
}

func singleCopies(k situation.KeyCounts) string {
	return fmt.Sprintf("%d with only one copy", k.AtRisk)
}

// KeyNote names the states of the slot's keys that are not complete, for lists. Its word is empty if there are none.
func (s Slot) KeyNote() words.Mark {
	if len(s.KeyFigure.Parts) == 0 {
		return words.Mark{}
	}
	return s.KeyFigure.Mark
}
