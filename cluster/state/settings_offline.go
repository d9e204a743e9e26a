package state

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// An offline machine is a cluster that is switched off between ceremonies (Settings.Offline). It lacks the alerts that protect a cluster
// in operation, so it has one node, and no clients on other machines. The setting is refused while it has more, and more are refused
// while it is set.

// CheckOffline returns why a cluster cannot be declared an offline machine, or nil.
func CheckOffline(s *State) error {
	s = s.Whole()
	switch {
	case len(s.Nodes) > 1:
		return model.Refuse("offline-has-nodes", len(s.Nodes))
	case slices.ContainsFunc(slices.Collect(maps.Values(s.Clients)), func(c model.Client) bool { return !c.OnNodes }):
		return model.Refuse("offline-has-clients")
	}
	return nil
}

// RefuseIfOffline guards the commands that add a node or a client.
func (s *State) RefuseIfOffline() error {
	if s.Settings.Offline {
		return model.Refuse("offline-machine")
	}
	return nil
}

// clockSlack is how far a clock may be set back without notice, as when somebody corrects its drift.
const clockSlack = 5 * time.Minute

// EntryAhead returns the audit entry of an offline machine that shows that now is too early, if there is one.
//
// The last entry does not suffice, because a machine writes entries with its wrong time as soon as it starts. So all entries since the end
// of the last ceremony count. Older ones do not, or one start with a clock that was ahead would be reported for years.
func EntryAhead(s *State, now time.Time) (latest model.Entry, found bool) {
	if !s.Settings.Offline {
		return latest, false
	}

	for _, e := range slices.Backward(s.Whole().Audit) {
		if e.Time.After(latest.Time) {
			latest = e
		}
		if endsCeremony(e) || (e.Act == new(commands.SetSettings).Kind() && e.Result == model.Done) {
			break
		}
	}
	return latest, latest.Time.Sub(now) > clockSlack
}

// LastCeremony returns when a person last deactivated a slot, or zero if the audit log has no such entry.
func LastCeremony(s *State) time.Time {
	for _, e := range slices.Backward(s.Whole().Audit) {
		if endsCeremony(e) {
			return e.Time
		}
	}
	return time.Time{}
}

func endsCeremony(e model.Entry) bool {
	return e.Act == "slot.deactivate" && e.Result == model.Done && e.Actor.Kind != model.ByNode
}
