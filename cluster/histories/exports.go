package histories

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Doubted returns a record for each key of each export that is open in s. If the history after s is lost, these keys may have left.
func Doubted(s *state.State) (records []model.Exported) {
	for _, name := range cow.SortedKeys(s.Exports) {
		e := s.Exports[name]
		for _, fp := range e.Keys {
			record := s.NewExported(e, fp)
			record.Time = e.Opened
			record.Result = model.ExportUnknown
			records = append(records, record)
		}
	}
	return records
}

// Exported returns the records of exports that a history leaves behind if it ends with s, the oldest first.
func Exported(s *state.State) []model.Exported {
	lost := *s
	for _, e := range Doubted(s) {
		if state.ExportAdds(e, &lost) {
			lost.Exported = cow.With(lost.Exported, e.Name(), e)
		}
	}
	return state.ExportedKeys(&lost, "")
}

// Isolates reports whether s hides a slot from some people, even if the slot is removed or waits to be restored.
func Isolates(s *state.State, label string) bool {
	if s.Backup.After != nil && s.Backup.After.Slots[label].Isolated {
		return true
	}
	return s.Labeled(label).Isolated
}

// Placed returns a record from another history in the form in which s can take it. isolated says that its slot was isolated there. If s
// would not hide that slot, the record goes to a slot that has its key. ok is false while there is none.
func Placed(s *state.State, e model.Exported, isolated bool) (placed model.Exported, ok bool) {
	if !isolated || Isolates(s, e.Slot) {
		return e, true
	}

	for _, slot := range s.AllSlots() {
		if s.Knows(slot, e.Key) {
			return e.In(slot.Label), true
		}
	}
	return model.Exported{}, false
}
