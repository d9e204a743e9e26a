package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// applyAdoptExported takes records from any node, because a record gives no access: it only says that a key may have left.
func applyAdoptExported(c *commands.AdoptExported, s *state.State, m model.Meta) error {
	restores := func(a model.Act) bool {
		return a.Act == model.ActBackupRestore && a.Node == m.Node && a.Object == "slot/"+c.Slot
	}
	merges := s.Protocol() >= histories.Protocol
	if !merges && !slices.ContainsFunc(slices.Collect(maps.Values(s.Acts)), restores) {
		return model.Refuse("export-adopt", c.Slot)
	}

	added := 0
	for _, e := range c.Exported {
		if err := s.CheckRoomToExport(e.Key, e.Fingerprint); err != nil {
			return err
		}
		if state.ExportAdds(e, s) {
			added++
		}
		putExported(s, e)
	}

	if merges && added > 0 {
		trail.Record(s, m, model.Entry{Act: model.ActExportAdopt, Object: "slot/" + c.Slot, Result: model.Done, Detail: model.Plural(added, "record")})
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
	for _, e := range histories.Doubted(s) {
		putExported(s, e)
	}
	closeExports(s, in)
}
