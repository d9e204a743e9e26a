package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyAdoptExported(c *commands.AdoptExported, s *state.State, m model.Meta) error {
	restores := func(a model.Act) bool {
		return a.Act == model.ActBackupRestore && a.Node == m.Node && a.Object == "slot/"+c.Slot
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(s.Acts)), restores) {
		return model.Refuse("export-adopt", c.Slot)
	}

	for _, e := range c.Exported {
		if err := s.CheckRoomToExport(e.Key, e.Fingerprint); err != nil {
			return err
		}
		putExported(s, e)
	}
	return nil
}

func putExported(s *state.State, e model.Exported) {
	if state.ExportAdds(e, s) {
		s.Exported = cow.With(s.Exported, e.Name(), e)
		doubtFirstCRLs(s, func(key string) bool { return key == e.Key })
	}
}

// beginExport records an export before it runs, and returns the name of the record. A failure does not remove it, because the wrapped key
// may have left the HSM by then.
func beginExport(s *state.State, c *commands.BeginAct, m model.Meta) string {
	record := s.NewExported(s.Exports[state.ExportName(c.Slot, c.Recipient)], c.Keys.Items()[0].Fingerprint)
	record.Time = m.Time
	record.By = m.Actor.String()
	record.Result = model.Started
	putExported(s, record)
	return record.Name()
}

// finishExport records the success of an act of export. The first attempt may have been in another slot with the key.
func finishExport(s *state.State, act model.Act, result string) {
	if record, exports := s.Exported[act.Exports]; exports && result == model.Done {
		record.Slot = strings.TrimPrefix(act.Object, "slot/")
		record.Label = cmp.Or(s.LastKnown(record.Slot, "", record.Key).Label, record.Label)
		record.Time = act.Started
		record.By = act.Actor.String()
		record.Result = model.Done
		putExported(s, record)
	}
}

// doubtExports is the CredentialRule.Apply for an event that loses a part of the history. It closes the exports, and records that their
// keys may have been exported in that part.
func doubtExports(s *state.State, in state.Incident) {
	recordOpenExports(s)
	closeExports(s, in)
}

// ExportedAfterLoss returns the records of exports that a restore of s would have.
func ExportedAfterLoss(s *state.State) []model.Exported {
	lost := *s
	recordOpenExports(&lost)
	return state.ExportedKeys(&lost, "")
}

func recordOpenExports(s *state.State) {
	for _, name := range cow.SortedKeys(s.Exports) {
		e := s.Exports[name]
		for _, fp := range e.Keys {
			record := s.NewExported(e, fp)
			record.Time = e.Opened
			record.Result = model.ExportUnknown
			putExported(s, record)
		}
	}
}
