package fsm

import (
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file has the commands that end a pending deletion (internal/whereabouts/deletions.go): a node confirms it after the delay, or a user keeps the key
// or confirms the deletion at once.

func applyFollowDeletion(c *commands.FollowDeletion, s *state.State, m model.Meta) error {
	inv := s.Keys[c.Slot][m.Node]
	g, gone := inv.Gone[c.Key]
	_, baring := inv.PendingCertificateDeletions[c.Key]
	switch {
	case c.Missed != "":
		return postponeDeletion(c, s, m)
	case baring && c.Problem == "":
		return followCertDeletion(c, s, m)
	case !gone || g.Due.IsZero() || g.Postponed:
		return model.Refuse("not-followed", model.Clip(c.Key), c.Slot, m.Node)
	case g.Loss:
		return model.Refuse("loss-unconfirmed", c.Slot, m.Node)
	case m.Time.Before(g.Due):
		return model.Refuse("deletion-early", g.Due.UTC().Format(time.RFC3339))
	}

	if c.Problem != "" || s.CheckMasterUnused(c.Key) != nil {
		inv.CancelDeletion(c.Key)
		s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], m.Node, inv))
		object, detail := c.Describe()
		trail.Record(s, m, model.Entry{Act: c.Kind(), Object: object, Result: model.Failed, Detail: detail, Scope: rules.ScopeOf(s, c)})
		return nil
	}
	return followDeletion(s, c.Slot, c.Key, m.Node, m)
}

// postponeDeletion leaves the decision on a deletion to users. Any node may report the missed confirmation, because postponing deletes
// nothing.
func postponeDeletion(c *commands.FollowDeletion, s *state.State, m model.Meta) error {
	inv := s.Keys[c.Slot][c.Missed]
	due, pending := inv.Unconfirmed()[c.Key]
	switch {
	case !pending:
		return model.Refuse("not-followed", model.Clip(c.Key), c.Slot, c.Missed)
	case m.Time.Before(due):
		return model.Refuse("deletion-early", due.UTC().Format(time.RFC3339))
	}

	what := "the certificates of " + inv.List().Get(c.Key).Label
	if g, gone := inv.Gone[c.Key]; gone {
		g.Postponed, what = true, "key "+g.Key.Label
		inv.Gone = cow.With(inv.Gone, c.Key, g)
	} else {
		inv.PendingCertificateDeletions = cow.With(inv.PendingCertificateDeletions, c.Key, model.Pending{Due: due, Postponed: true})
	}

	s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], c.Missed, inv))
	trail.Record(s, m, model.Entry{Act: model.ActPostponed, Object: "slot/" + c.Slot, Result: model.Done, Scope: rules.ScopeOf(s, c),
		Detail: model.ClipTo(fmt.Sprintf("node/%s did not confirm the deletion at %s, so the other nodes keep until somebody decides: %s (%s)",
			c.Missed, due.UTC().Format(time.RFC3339), what, c.Key), model.MaxText-10)})
	return nil
}

// followCertDeletion applies the node's confirmation that the certificates of a key are still gone.
func followCertDeletion(c *commands.FollowDeletion, s *state.State, m model.Meta) error {
	inv := s.Keys[c.Slot][m.Node]
	switch p := inv.PendingCertificateDeletions[c.Key]; {
	case p.Postponed:
		return model.Refuse("not-followed", model.Clip(c.Key), c.Slot, m.Node)
	case m.Time.Before(p.Due):
		return model.Refuse("deletion-early", p.Due.UTC().Format(time.RFC3339))
	}
	inv.ConfirmCertsDeleted(c.Key, m.Time)
	s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], m.Node, inv))
	trail.Record(s, m, model.Entry{Act: model.ActKeyFollow, Object: "slot/" + c.Slot, Result: model.Done, Scope: rules.ScopeOf(s, c),
		Detail: model.ClipTo(fmt.Sprintf("the certificates of %s (%s), which another program has deleted on node/%s, are deleted on the other nodes",
			inv.List().Get(c.Key).Label, c.Key, m.Node), model.MaxText-10)})
	return nil
}

// followDeletion orders the nodes that take part to destroy a key that was deleted on one of them.
func followDeletion(s *state.State, slot, fp, deletedOn string, m model.Meta) error {
	g := s.Keys[slot][deletedOn].Gone[fp]
	if err := s.CheckMasterUnused(fp); err != nil {
		return err
	}

	d := model.Destruction{Slot: slot, Key: g.Key, Time: m.Time, By: m.Actor.String(), DeletedOn: deletedOn, DeletedAt: g.At, Nodes: map[string]model.Destroyed{}}
	for _, node := range s.HoldersOf(slot, fp) {
		if s.Slots[slot].Takes(node) {
			d.Nodes[node] = model.Destroyed{}
		}
	}

	if s.Replays(earlier.OnlyFollowedOrdersPruned) {
		forgetFollowed(s)
	}
	if err := orderDestruction(s, model.EndedByDeletion, d); err != nil {
		return err
	}

	trail.Record(s, m, model.Entry{Act: model.ActKeyFollow, Object: "slot/" + slot, Result: model.Done, Scope: model.NewScope(nil, fp),
		Detail: model.ClipTo(fmt.Sprintf("key %s (%s), which another program has deleted on node/%s at %s, is destroyed on %s",
			g.Key.Label, fp, deletedOn, g.At.UTC().Format(time.RFC3339), commands.FewNames(cow.SortedKeys(d.Nodes))), model.MaxText-10)})
	return nil
}

// forgetFollowed drops the oldest finished orders that have followed deletions, so that there is room for one more.
func forgetFollowed(s *state.State) {
	var done []string
	for _, name := range cow.SortedKeys(s.Destroyed) {
		if d := s.Destroyed[name]; d.DeletedOn != "" && d.Open() == 0 {
			done = append(done, name)
		}
	}
	slices.SortStableFunc(done, func(a, b string) int { return s.Destroyed[a].Time.Compare(s.Destroyed[b].Time) })
	for len(done) >= model.MaxFollowed {
		s.Destroyed = cow.Without(s.Destroyed, done[0])
		done = done[1:]
	}
}

func applyKeepKeys(c *commands.KeepKeys, s *state.State, m model.Meta) error {
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}

	for _, fp := range c.Keys {
		kept := false
		for _, node := range cow.SortedKeys(s.Keys[c.Slot]) {
			inv := s.Keys[c.Slot][node]
			_, bare := inv.CertificatesDeleted[fp]
			g, gone := inv.Gone[fp]
			if !bare && (!gone || g.Due.IsZero()) {
				continue
			}

			kept = true
			inv.CancelDeletion(fp)
			if bare { // its certificates are copied back from other nodes
				h := inv.List().Get(fp)
				h.Undelete(m.Time)
				inv.ChangeKeys(nil, []model.Held{h}, s.Keys[c.Slot])
			}

			if gone && !slices.ContainsFunc(ownActs(&commands.RestoreKeys{}), func(act string) bool { return s.Covers(c.Slot, act) }) {
				inv.Gone = cow.Without(inv.Gone, fp)
				inv.Released = withTimes(inv.Released, []string{fp}, m.Time)
			}
			s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
		}

		if !kept {
			return model.Refuse("no-deletion", model.Clip(fp), c.Slot)
		}
	}

	whereabouts.KeepCopies(s, c.Slot, c.Keys...)
	return nil
}

func applyConfirmDeletions(c *commands.ConfirmDeletions, s *state.State, m model.Meta) error {
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}

	for _, fp := range c.Keys {
		found := false
		for _, node := range cow.SortedKeys(s.Keys[c.Slot]) {
			inv := s.Keys[c.Slot][node]
			if _, bare := inv.CertificatesDeleted[fp]; bare {
				found = true
				inv.ConfirmCertsDeleted(fp, m.Time)
				s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
			}
			if !inv.Gone[fp].Due.IsZero() {
				found = true
				if err := followDeletion(s, c.Slot, fp, node, m); err != nil {
					return err
				}
			}
		}

		if !found {
			return model.Refuse("no-deletion", model.Clip(fp), c.Slot)
		}
	}

	return nil
}
