package fsm

import (
	"fmt"
	"time"
)

// The node where a key or its certificates were deleted must confirm the deletion when the delay ends (keys_deletions.go). If it cannot,
// the deletion is postponed: the other nodes keep their copies until a person decides, however soon the node is back.

// unconfirmed is the value in Inventory.Bared until the deletion is confirmed, so that no node follows by its clock alone.
var unconfirmed = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// A Pending is a deletion that the other nodes have not been told to follow yet.
type Pending struct {
	Due       time.Time `json:"due"`                 // when its node has to confirm it
	Postponed bool      `json:"postponed,omitempty"` // the node did not confirm it in time, so a person decides
}

// Unconfirmed returns, by fingerprint, when the node has to confirm that it still lacks a key or its certificates.
func (i Inventory) Unconfirmed() map[string]time.Time {
	due := map[string]time.Time{}
	for fp, g := range i.Gone {
		if !g.Due.IsZero() && !g.Loss && !g.Postponed {
			due[fp] = g.Due
		}
	}
	for fp, p := range i.Baring {
		if !p.Postponed {
			due[fp] = p.Due
		}
	}
	return due
}

// markCertsDeleted records that a program has deleted all certificates of a key.
func (i *Inventory) markCertsDeleted(fp string, due time.Time, protocol int) {
	if !certificateDeletionsUnconfirmed.appliesIn(protocol) {
		i.Baring = with(i.Baring, fp, Pending{Due: due})
		due = unconfirmed
	}
	i.Bared = with(i.Bared, fp, due)
}

// confirmCertsDeleted makes the other nodes delete the certificates of a key from now on.
func (i *Inventory) confirmCertsDeleted(fp string, now time.Time) {
	i.clearPendingCertDeletion(fp)
	i.Bared = with(i.Bared, fp, now)
}

func (i *Inventory) clearPendingCertDeletion(fp string) {
	if _, pending := i.Baring[fp]; pending {
		i.Baring = without(i.Baring, fp)
	}
	if len(i.Baring) == 0 {
		i.Baring = nil // as a snapshot has it
	}
}

// postpone leaves the decision on a deletion to users. Any node may report the missed confirmation, because postponing deletes nothing.
func (c *FollowDeletion) postpone(s *State, m Meta) error {
	inv := s.Keys[c.Slot][c.Missed]
	due, pending := inv.Unconfirmed()[c.Key]
	switch {
	case !pending:
		return refuse("not-followed", clip(c.Key), c.Slot, c.Missed)
	case m.Time.Before(due):
		return refuse("deletion-early", due.UTC().Format(time.RFC3339))
	}

	what := "the certificates of " + inv.List().Get(c.Key).Label
	if g, gone := inv.Gone[c.Key]; gone {
		g.Postponed, what = true, "key "+g.Key.Label
		inv.Gone = with(inv.Gone, c.Key, g)
	} else {
		inv.Baring = with(inv.Baring, c.Key, Pending{Due: due, Postponed: true})
	}

	s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], c.Missed, inv))
	s.record(m, Entry{Act: actPostponed, Object: "slot/" + c.Slot, Result: Done, Scope: s.scopeOf(c),
		Detail: clipTo(fmt.Sprintf("node/%s did not confirm the deletion at %s, so the other nodes keep until somebody decides: %s (%s)",
			c.Missed, due.UTC().Format(time.RFC3339), what, c.Key), maxText-10)})
	return nil
}

// followCertDeletion applies the node's confirmation that the certificates of a key are still gone.
func (c *FollowDeletion) followCertDeletion(s *State, m Meta) error {
	inv := s.Keys[c.Slot][m.Node]
	switch p := inv.Baring[c.Key]; {
	case p.Postponed:
		return refuse("not-followed", clip(c.Key), c.Slot, m.Node)
	case m.Time.Before(p.Due):
		return refuse("deletion-early", p.Due.UTC().Format(time.RFC3339))
	}
	inv.confirmCertsDeleted(c.Key, m.Time)
	s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], m.Node, inv))
	s.record(m, Entry{Act: keyFollow, Object: "slot/" + c.Slot, Result: Done, Scope: s.scopeOf(c),
		Detail: clipTo(fmt.Sprintf("the certificates of %s (%s), which another program has deleted on node/%s, are deleted on the other nodes",
			inv.List().Get(c.Key).Label, c.Key, m.Node), maxText-10)})
	return nil
}
