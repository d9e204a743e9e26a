package approvals

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// maxLostNames limits the keys that one note names.
const maxLostNames = 50

// lossNotes tell approvers what could restore each key that a request would lose now. The keys that nothing restores come first.
func lossNotes(s *state.State, a model.Approval, now time.Time) (notes []string) {
	switch c := commands.Requested(a).(type) { // the rule on losses leaves out keys that are meant to be destroyed
	case *commands.DestroyKey:
		return fallbackNotes(s, c.Slot, c.Key)
	case *commands.ConfirmDeletions:
		return fallbackNotes(s, c.Slot, c.Keys...)
	case *commands.ConfirmLoss:
		return fallbackNotes(s, c.Slot, c.Keys...)
	}

	var gone, saved []string
	carried := map[string][]string{} // by the person who has recorded the backup
	for _, k := range fsm.LostByRequest(s, a, now) {
		name := k.Slot + "/" + k.Name
		switch {
		case k.Restorable:
			saved = append(saved, name)
		case k.OnWordOf != "":
			carried[k.OnWordOf] = append(carried[k.OnWordOf], name)
		default:
			gone = append(gone, name)
		}
	}

	add := func(where string, names []string) {
		if len(names) > 0 {
			slices.Sort(names)
			notes = append(notes, "Left without a usable copy, and "+where+": "+text.Some(names, maxLostNames)+".")
		}
	}

	add("in no backup", gone)
	for _, who := range slices.Sorted(maps.Keys(carried)) {
		add("only in a carried backup, on the word of "+who, carried[who])
	}
	add("only in a stored backup or in escrow", saved)
	return notes
}

func fallbackNotes(s *state.State, slot string, fingerprints ...string) (notes []string) {
	if s.Hidden().Slot(slot) {
		return nil
	}
	for _, sentence := range catalog.Sentences(catalog.Fallbacks(s, slot, fingerprints, "")) {
		notes = append(notes, sentence+".")
	}
	return notes
}
