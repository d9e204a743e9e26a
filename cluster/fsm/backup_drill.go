package fsm

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

const maxDrills = 20

func applyRecordDrill(c *commands.RecordDrill, s *state.State, m model.Meta) error {
	d := c.Drill
	d.Node = m.Node
	d.Time = m.Time
	drills := append(slices.DeleteFunc(slices.Clone(s.Backup.Drills), func(old model.Drill) bool { return old.ID == d.ID }), d)
	s.Backup.Drills = drills[max(0, len(drills)-maxDrills):]
	recheckedByDrill(s, d)
	if !d.Good() { // other files of this backup, such as compressed ones, have the same keys
		voidDrilledFiles(s, d.Backup, model.VoidFailed)
	}
	return nil
}

// applyReportTested records the result for each key, and drops outdated results, so that there are no more results than keys. A result
// stays only for a current key, and only if it is for the same recovery code and backup key as this report. A failure is the exception:
// other secrets do not repair an HSM, so it stays for as long as the key is current or AbsentKey finds it.
func applyReportTested(c *commands.ReportTested, s *state.State, m model.Meta) error {
	stays := func(slot, fp string, t model.Tested) bool {
		current := s.ListsKey(slot, fp) || s.Expects(slot, fp)
		if t.Failure == nil && (c.From == "" || t.Result != model.TestFailed) { // no failure; a report without From is from before protocol 6
			return current && t.Opens == c.Opens
		}
		_, absent := s.AbsentKey(slot, fp)
		return current || absent
	}

	all := map[string]model.Tested{}
	maps.Copy(all, s.Backup.Tested)
	maps.DeleteFunc(all, func(name string, t model.Tested) bool {
		fp, slot, _ := strings.Cut(name, " ")
		return !stays(slot, fp, t)
	})

	for _, fp := range c.Keys {
		name := model.DestructionName(c.Slot, fp)
		next := model.Tested{Time: m.Time, Opens: c.Opens, Result: c.Result, Failure: failureAfter(all[name].Failure, s, c)}
		if c.Replaces(all[name]) && stays(c.Slot, fp, next) {
			all[name] = next
		}
	}

	s.Backup.Tested = model.OrNil(all)
	return nil
}

// failureAfter returns the failure record of a key as it is after a report about the key. f may be nil.
func failureAfter(f *model.DrillFailure, s *state.State, c *commands.ReportTested) *model.DrillFailure {
	// Only two reports change the record: a failure, and the verification of a backup that did not count. Both must name the backup's node.
	if c.From == "" || (c.Result != model.TestFailed && (c.Result != model.TestVerified || state.CountsDespite(f, s, c.From, c.Index))) {
		return f
	}

	nodes := map[string]model.DrilledBackups{}
	if f != nil {
		maps.Copy(nodes, f.Nodes)
	}

	maps.DeleteFunc(nodes, func(name string, _ model.DrilledBackups) bool { return s.Nodes[name].Name == "" })
	b := nodes[c.From]
	if c.Result == model.TestFailed {
		b = model.DrilledBackups{Failed: max(b.Failed, c.Index, 1)} // at least 1, because 0 stands for none
	} else if !b.Repaired() || c.Index >= b.Failed { // verifying an older backup must not undo a repair
		b.Verified = c.Index
	}
	nodes[c.From] = b
	return &model.DrillFailure{Nodes: nodes}
}
