package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyForceRule(c *commands.ForceRule, s *state.State, m model.Meta) error {
	if err := checkForceAgreed(c, s, m); err != nil {
		return err
	}

	lost := model.LostHistory{Cause: model.LostInRecovery, Node: m.Node, After: state.LastAuditSeq(s)}
	if last, logged := s.EntryAt(lost.After); logged {
		lost.Since = last.Time
	}

	f := model.Forced{Generation: c.Generation, Node: m.Node, Time: m.Time, By: m.Actor.String(), Agreed: c.Agreeing(), Index: s.Index,
		Left: s.RecordsOfLeaving(s.MembersExcept(m.Node))}
	for _, l := range f.Left {
		if err := applyRemoveNode(&commands.RemoveNode{Node: l.Node, GiveUp: true}, s, m); err != nil {
			return err
		}
		trail.Record(s, m, model.Entry{Act: "node.remove", Object: "node/" + l.Node, Result: model.Done,
			Detail: "left behind; " + model.Plural(l.Alone, "key") + " of it on no node that stays"})
	}
	trusted := c.Agreeing()
	if m.Actor.Kind == model.ByAccount {
		trusted = append(trusted, m.Actor.Name)
	}
	handleIncident(s, state.Incident{Meta: m, Event: model.ForcedRecovery, Protocol: s.Protocol(), Why: "node " + m.Node + " continues alone",
		Accounts: cow.SortedKeys(s.Accounts), Trusted: trusted})
	loseHistory(s, s, lost, m)
	s.Cluster.Generation = c.Generation
	s.Forced = append(slices.Clone(s.Forced), f)
	s.Forced = s.Forced[max(0, len(s.Forced)-model.MaxForced):]
	return nil
}

// checkForceAgreed refuses what too few people have agreed to.
func checkForceAgreed(c *commands.ForceRule, s *state.State, m model.Meta) error {
	if has, needs, role := s.Agreement(c.Agreed, m.Actor, m.Node); has < needs {
		return model.Refuse("force-unapproved", state.LegacyCount(needs, countPeople(needs)), role, has)
	}
	return nil
}
