package fsm

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file has the commands that end a pending deletion (keys_deletions.go): a node confirms it after the delay, or a user keeps the key
// or confirms the deletion at once.

// FollowDeletion is a node's confirmation that a key which a program has deleted there is still gone after the delay. The
// other nodes then destroy their copies. Since protocol 4 the same applies to deleted certificates.
type FollowDeletion struct {
	Slot    string `json:"slot"`
	Key     string `json:"key"`               // fingerprint
	Problem string `json:"problem,omitempty"` // why that is no longer certain; the key then stays on the other nodes

	Missed string `json:"missed,omitempty"` // the node where it was deleted could not confirm that in time: see keys_deletions_postponed.go
}

func (c *FollowDeletion) Kind() string { return keyFollow }
func (c *FollowDeletion) rules() rules { return report(naming(c.Slot, c.Key)) }

func (c *FollowDeletion) describe() (string, string) {
	return "slot/" + c.Slot, clipTo(strings.TrimSuffix("key "+c.Key+": "+c.Problem, ": "), maxText-10)
}

func (c *FollowDeletion) validate() error {
	return check(optional(c.Missed, checkName("node name", c.Missed)),
		checkLabel(c.Slot), checkToken("key fingerprint", c.Key), checkText("problem", c.Problem, maxText))
}

func (c *FollowDeletion) apply(s *State, m Meta) error {
	inv := s.Keys[c.Slot][m.Node]
	g, gone := inv.Gone[c.Key]
	_, baring := inv.Baring[c.Key]
	switch {
	case c.Missed != "":
		return c.postpone(s, m)
	case baring && c.Problem == "":
		return c.followCertDeletion(s, m)
	case !gone || g.Due.IsZero() || g.Postponed:
		return refuse("not-followed", clip(c.Key), c.Slot, m.Node)
	case g.Loss:
		return refuse("loss-unconfirmed", c.Slot, m.Node)
	case m.Time.Before(g.Due):
		return refuse("deletion-early", g.Due.UTC().Format(time.RFC3339))
	}

	if c.Problem != "" || s.checkMasterUnused(c.Key) != nil {
		inv.cancelDeletion(c.Key)
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], m.Node, inv))
		object, detail := c.describe()
		s.record(m, Entry{Act: c.Kind(), Object: object, Result: Failed, Detail: detail, Scope: s.scopeOf(c)})
		return nil
	}
	return s.followDeletion(c.Slot, c.Key, m.Node, m)
}

// followDeletion orders the nodes that take part to destroy a key that was deleted on one of them.
func (s *State) followDeletion(slot, fp, deletedOn string, m Meta) error {
	g := s.Keys[slot][deletedOn].Gone[fp]
	if err := s.checkMasterUnused(fp); err != nil {
		return err
	}

	d := Destruction{Slot: slot, Key: g.Key, Time: m.Time, By: m.Actor.String(), DeletedOn: deletedOn, DeletedAt: g.At, Nodes: map[string]Destroyed{}}
	for _, node := range s.holdersOf(slot, fp) {
		if s.Slots[slot].Takes(node) {
			d.Nodes[node] = Destroyed{}
		}
	}

	if s.replays(onlyFollowedOrdersPruned) {
		s.forgetFollowed()
	}
	if err := s.destroy(EndedByDeletion, d); err != nil {
		return err
	}

	s.record(m, Entry{Act: keyFollow, Object: "slot/" + slot, Result: Done, Scope: NewScope(nil, fp),
		Detail: clipTo(fmt.Sprintf("key %s (%s), which another program has deleted on node/%s at %s, is destroyed on %s",
			g.Key.Label, fp, deletedOn, g.At.UTC().Format(time.RFC3339), fewNames(sorted(d.Nodes))), maxText-10)})
	return nil
}

// forgetFollowed drops the oldest finished orders that have followed deletions, so that there is room for one more.
func (s *State) forgetFollowed() {
	var done []string
	for _, name := range sorted(s.Destroyed) {
		if d := s.Destroyed[name]; d.DeletedOn != "" && d.Open() == 0 {
			done = append(done, name)
		}
	}
	slices.SortStableFunc(done, func(a, b string) int { return s.Destroyed[a].Time.Compare(s.Destroyed[b].Time) })
	for len(done) >= maxFollowed {
		s.Destroyed = without(s.Destroyed, done[0])
		done = done[1:]
	}
}

// KeepKeys cancels the pending deletion of keys that a program has deleted on one node. The other nodes keep their copies, and the keys
// are copied back if that needs no approval.
type KeepKeys struct {
	Slot string   `json:"slot"`
	Keys []string `json:"keys"` // fingerprints
}

func (c *KeepKeys) Kind() string { return keysKeep }

func (c *KeepKeys) rules() rules {
	return scriptable(ofSlot(c.Slot, c.Keys...), noEffects).notByNodes(refuse("keep-by-node"))
}

func (c *KeepKeys) describe() (string, string) {
	return "slot/" + c.Slot, clipTo(plural(len(c.Keys), "key")+": "+strings.Join(c.Keys[:min(len(c.Keys), 5)], " "), maxText-10)
}

func (c *KeepKeys) validate() error { return check(checkLabel(c.Slot), checkFingerprints(c.Keys)) }

func (c *KeepKeys) apply(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}

	for _, fp := range c.Keys {
		kept := false
		for _, node := range sorted(s.Keys[c.Slot]) {
			inv := s.Keys[c.Slot][node]
			_, bare := inv.Bared[fp]
			g, gone := inv.Gone[fp]
			if !bare && (!gone || g.Due.IsZero()) {
				continue
			}

			kept = true
			inv.cancelDeletion(fp)
			if bare { // its certificates are copied back from other nodes
				h := inv.List().Get(fp)
				h.undelete(m.Time)
				inv.list = inv.list.with(nil, []Held{h}, s.Keys[c.Slot])
			}

			if gone && !slices.ContainsFunc(ownActs(&RestoreKeys{}), func(act string) bool { return s.Covers(c.Slot, act) }) {
				inv.Gone = without(inv.Gone, fp)
				inv.Released = merged(inv.Released, []string{fp}, m.Time)
			}
			s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
		}

		if !kept {
			return refuse("no-deletion", clip(fp), c.Slot)
		}
	}

	s.keepCopies(c.Slot, c.Keys...)
	return nil
}

// ConfirmDeletions makes the other nodes follow pending deletions immediately, even if a token has lost most of its keys.
type ConfirmDeletions struct {
	Slot string   `json:"slot"`
	Keys []string `json:"keys"` // fingerprints
}

func (c *ConfirmDeletions) Kind() string { return "deletions.confirm" }

func (c *ConfirmDeletions) rules() rules {
	return scriptable(ofSlot(c.Slot, c.Keys...), effects{also: destroyActs}).notByNodes(refuse("deletion-by-node"))
}

func (c *ConfirmDeletions) describe() (string, string) {
	return "slot/" + c.Slot, clipTo(plural(len(c.Keys), "key")+": "+strings.Join(c.Keys[:min(len(c.Keys), 5)], " "), maxText-10)
}

func (c *ConfirmDeletions) validate() error {
	return check(checkLabel(c.Slot), checkFingerprints(c.Keys))
}

func (c *ConfirmDeletions) apply(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}

	for _, fp := range c.Keys {
		found := false
		for _, node := range sorted(s.Keys[c.Slot]) {
			inv := s.Keys[c.Slot][node]
			if _, bare := inv.Bared[fp]; bare {
				found = true
				inv.confirmCertsDeleted(fp, m.Time)
				s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
			}
			if !inv.Gone[fp].Due.IsZero() {
				found = true
				if err := s.followDeletion(c.Slot, fp, node, m); err != nil {
					return err
				}
			}
		}

		if !found {
			return refuse("no-deletion", clip(fp), c.Slot)
		}
	}

	return nil
}
