// Package histories says when a cluster has lost a part of its history. A restore, a forced recovery, a rollback and a rejoin are the same
// event, model.LostHistory, and each list that may lack something takes its warning from here.
package histories

import (
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Protocol is the first one in which the state records the events, and takes records of exports from any node.
const Protocol = 8

// maxEvents limits the events in the state. The newest stay, so no warning ever ends.
const maxEvents = 100

// Of returns the events of a cluster, the oldest first.
func Of(s *state.State) []model.LostHistory {
	s = s.Whole()
	if len(s.Backup.Lost) > 0 {
		return s.Backup.Lost
	}
	return unrecorded(s)
}

// With returns the events of s, followed by a new one.
func With(s *state.State, lost model.LostHistory) []model.LostHistory {
	events := append(slices.Clone(Of(s)), lost)
	return events[max(0, len(events)-maxEvents):]
}

// unrecorded derives the events from before Protocol. With takes them into the state, together with the first one that is recorded.
func unrecorded(s *state.State) (events []model.LostHistory) {
	restore := s.Backup.After
	if restore != nil {
		events = append(events, model.LostHistory{Cause: model.LostInRestore, Time: restore.Time, After: restore.Seq, Since: restore.Made})
	}

	for _, f := range s.Forced {
		if restore == nil || !f.Time.Equal(restore.Time) { // a restore is listed there too
			events = append(events, model.LostHistory{Cause: model.LostInRecovery, Time: f.Time, Node: f.Node})
		}
	}

	if found := s.Backup.Rollback.Time; !found.IsZero() {
		events = append(events, model.LostHistory{Cause: model.LostInRollback, Time: found})
	}

	slices.SortStableFunc(events, func(a, b model.LostHistory) int { return a.Time.Compare(b.Time) })
	return events
}

// Covers reports whether s has the event that a returning node reports. All nodes of one side report the same one.
func Covers(s *state.State, c *commands.ReportReturn) bool {
	return slices.ContainsFunc(Of(s), func(lost model.LostHistory) bool {
		return lost.Cause == model.LostInRejoin && lost.After == c.After && !c.Until.After(lost.Time)
	})
}

// causes has the acts with which the audit log shows an event.
var causes = map[string]model.Cause{
	commands.ActRestored:           model.LostInRestore,
	new(commands.ForceRule).Kind(): model.LostInRecovery,
	commands.ActBackupRollback:     model.LostInRollback,
	model.ActRejoin:                model.LostInRejoin,
	commands.ActReturned:           model.LostInRejoin,
}

// CauseIn returns the cause of the event that an audit entry shows, if it shows one. It serves readers of an export, who have no state.
func CauseIn(e model.Entry) (model.Cause, bool) {
	cause, lost := causes[e.Act]
	return cause, lost && e.Result == model.Done
}

var names = map[model.Cause]string{
	model.LostInRestore:  "a restore",
	model.LostInRecovery: "a forced recovery",
	model.LostInRollback: "a rollback",
	model.LostInRejoin:   "a rejoin",
}

// Name returns the words for a cause, with their article.
func Name(cause model.Cause) string { return names[cause] }

// Warning says in two sentences that an event has happened, and that some records may be missing since, such as "Records of exports".
func Warning(lost model.LostHistory, records string) string {
	return fmt.Sprintf("%s %s from %s may be missing.", happened(lost), records, lostPart(lost))
}

// Warnings returns the Warning for each event of a cluster.
func Warnings(s *state.State, records string) (list []string) {
	for _, lost := range Of(s) {
		list = append(list, Warning(lost, records))
	}
	return list
}

func happened(lost model.LostHistory) string {
	when := minute(lost.Time)
	switch lost.Cause {
	case model.LostInRestore:
		return "On " + when + ", the cluster was restored from a backup."
	case model.LostInRecovery:
		return "On " + when + ", " + lost.Node + " was forced to continue alone."
	case model.LostInRejoin:
		return "On " + when + ", " + lost.Node + " returned without the changes that only its side had."
	}
	return "On " + when + ", a rollback to an earlier state was found."
}

func lostPart(lost model.LostHistory) string {
	if lost.After == 0 || lost.Since.IsZero() {
		return "the lost changes"
	}
	return fmt.Sprintf("the changes that were lost after audit entry %d (%s)", lost.After, minute(lost.Since))
}

func minute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
