package fsm

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// loseHistory records that the cluster has lost a part of its history, and opens the checks that follow from that. before is the State
// in which nothing shows the event yet.
func loseHistory(s, before *state.State, lost model.LostHistory, m model.Meta) {
	lost.Time = m.Time
	if s.Protocol() >= histories.Protocol {
		s.Backup.Lost = histories.With(before, lost)
	}

	if lost.Cause != model.LostInRestore {
		beginRecheck(s, m, lost.Cause == model.LostInRollback)
		return
	}
	voidDrilledFiles(s, "", model.VoidHistory)
	markRechecked(s, model.ItemCode, model.ItemPeople) // the code has opened the backup, and the accounts are disabled
}

// applyReportReturn closes no export and ends no credential: unlike after the other events, the people who gave up the history have seen
// its changes, and the node brings its records of exports.
func applyReportReturn(c *commands.ReportReturn, s *state.State, m model.Meta) error {
	doubtImportKeys(s, m.Node)
	if histories.Covers(s, c) {
		return nil
	}

	detail := "it has given up changes that the cluster lacks"
	if c.After > 0 {
		detail += fmt.Sprintf(", after entry %d", c.After)
	}

	loseHistory(s, s, model.LostHistory{Cause: model.LostInRejoin, Node: m.Node, After: c.After, Since: c.Since}, m)
	trail.Record(s, m, model.Entry{Act: commands.ActReturned, Object: "node/" + m.Node, Result: model.Done, Detail: detail})
	return nil
}
