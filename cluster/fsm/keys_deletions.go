package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Applications delete keys themselves. If a slot's synchronization settings say so, the other nodes follow: a key that a program has
// deleted from the token of one node is destroyed on the others after a delay, unless a user keeps it. The same holds for the key's
// certificates.
//
// The node where the key was deleted has to prove the deletion (node/keys/inventory/marks.go), and confirm it after the delay. So nothing is
// deleted because a token was exchanged, restored or cannot be read, or because its node is offline when the delay ends
// (keys_deletions_postponed.go).
//
// This file records the deletions that nodes report. keys_deletions_commands.go has the commands that follow or cancel them.

const (
	minDeletions = 5                 // seconds
	maxDeletions = 90 * 24 * 60 * 60 // seconds

	// A token counts as damaged if, within massLossWindow, it loses more than massLossKeys keys and more keys than it has left. It also
	// counts as damaged if it loses several keys in that time and has none left.
	massLossKeys   = 3
	massLossWindow = 10 * time.Minute

	// maxFollowed limits the finished orders that are kept for followed deletions under onlyFollowedOrdersPruned.
	maxFollowed = 200

	actDeleted   = "key.deleted" // by another program
	actPostponed = "key.postponed"
)

// DeletionWords describes what happens to a key that a program deletes on one node.
func (p SyncPolicy) DeletionWords() string {
	if p.Deletions == 0 {
		return "deletions stay on their node"
	}
	return "deletions follow after " + formatDelay(p.Deletions)
}

// Delay returns how long a deletion waits before other nodes follow it.
func (p SyncPolicy) Delay() time.Duration { return time.Duration(p.Deletions) * time.Second }

// formatDelay formats seconds in the largest unit that fits.
func formatDelay(seconds int) string {
	for _, u := range []struct {
		name string
		size int
	}{{"day", 24 * 60 * 60}, {"hour", 60 * 60}, {"minute", 60}} {
		if seconds%u.size == 0 && (seconds > u.size || u.name != "day") {
			return plural(seconds/u.size, u.name)
		}
	}
	return plural(seconds, "second")
}

// checkDeletions refuses a delay that is out of range, or set without automatic copying: a kept key would not be copied back.
func checkDeletions(p SyncPolicy) error {
	switch {
	case p.Deletions == 0:
		return nil
	case !p.ByItself():
		return Errorf(Invalid, "deletions can be followed only where keys are synchronized: with %s, keep the keys", ByHand)
	case p.Deletions < minDeletions || p.Deletions > maxDeletions:
		return Errorf(Invalid, "deletions follow after %s at the earliest and %s at the latest, not after %d seconds",
			formatDelay(minDeletions), formatDelay(maxDeletions), p.Deletions)
	}
	return nil
}

// followsDeletion reports whether the other nodes destroy their copies when a key is deleted on a node.
func (s Slot) followsDeletion(node string, h Held) bool {
	return s.Sync.Deletions > 0 && s.Takes(node) && s.Sync.Moves(h)
}

// recordDeletions handles the keys in a report that another program has deleted, or whose certificates it has all deleted. It sets the
// time at which the other nodes follow, and writes the audit entry. If the token looks damaged, they wait for a person instead.
func (s *State) recordDeletions(c *ReportKeys, held *Inventory, m Meta) {
	slot := s.Slots[c.Slot]
	due := m.Time.Add(slot.Sync.Delay())
	var names, keys []string
	for _, fp := range c.Deleted {
		if held.Kept[fp] {
			continue
		}

		if h, has := held.List().Lookup(fp); has && h.Certs == "" && h.CertsSince.Equal(m.Time) && slot.followsDeletion(m.Node, h) {
			held.markCertsDeleted(fp, due, s.Protocol())
			names = append(names, "certificates of "+h.Label+" ("+fp+")")
			keys = append(keys, fp)
		}

		if g, gone := held.Gone[fp]; gone && g.At.Equal(m.Time) && slot.followsDeletion(m.Node, g.Key) {
			g.Due = due
			held.Gone = with(held.Gone, fp, g)
			names = append(names, g.Key.Label+" ("+fp+")")
			keys = append(keys, fp)
		}
	}

	if len(names) == 0 {
		return
	}

	what := strings.Join(names[:min(len(names), 3)], ", ")
	if more := len(names) - 3; more > 0 {
		what += fmt.Sprintf(" and %d more", more)
	}

	if s.isMassLoss(c.Slot, m.Node, held, m.Time) {
		alert := AlertLoss
		for _, fp := range sorted(held.Gone) {
			if g := held.Gone[fp]; !g.Due.IsZero() && m.Time.Sub(g.At) < massLossWindow {
				if g.Loss && held.Losing { // an earlier report of this loss has raised the alert
					alert = ""
				}
				g.Loss = true
				held.Gone = with(held.Gone, fp, g)
			}
		}

		held.Losing = !s.replays(lostKeysUnlogged)
		s.record(m, Entry{Act: actDeleted, Object: "slot/" + c.Slot, Result: Done, Scope: NewScope(nil, keys...), Alert: alert,
			Detail: clipTo(fmt.Sprintf("most keys are gone from the token of node/%s at once, so no other node follows before a person says so: %s",
				m.Node, what), maxText-10)})
		return
	}

	s.record(m, Entry{Act: actDeleted, Object: "slot/" + c.Slot, Result: Done, Scope: NewScope(nil, keys...),
		Detail: clipTo(fmt.Sprintf("by another program on node/%s; other nodes follow at %s, unless somebody keeps it: %s",
			m.Node, due.UTC().Format(time.RFC3339), what), maxText-10)})
}

// isMassLoss reports whether a token has lost so many keys that it looks damaged.
func (s *State) isMassLoss(slot, node string, held *Inventory, now time.Time) bool {
	n := 0
	for _, g := range held.Gone {
		if now.Sub(g.At) < massLossWindow {
			n++
		}
	}
	for _, d := range s.Destroyed { // with a short delay, the first deletions are already destruction orders
		if d.Slot == slot && d.DeletedOn == node && d.Ender() == EndedByDeletion && now.Sub(d.DeletedAt) < massLossWindow {
			n++
		}
	}
	return (n > massLossKeys && n > held.List().Len()) || (n > 1 && held.List().Len() == 0)
}

// cancelDeletion keeps the other nodes from following the deletion of a key, or of its certificates, on this node.
func (i *Inventory) cancelDeletion(fp string) {
	if g, gone := i.Gone[fp]; gone && !g.Due.IsZero() {
		g.Due = time.Time{}
		g.Loss = false
		g.Postponed = false
		i.Gone = with(i.Gone, fp, g)
	}
	i.clearPendingCertDeletion(fp)
	if _, bare := i.Bared[fp]; bare {
		i.Bared = without(i.Bared, fp)
	}
	if len(i.Bared) == 0 {
		i.Bared = nil // as a snapshot has it
	}
}

// keepCopies notes a decision that keys stay. A closed token may have lost one of them before the decision, and its node finds that out
// only later. So no deletion of such a key is followed until the node has seen the key on its token again.
func (s *State) keepCopies(slot string, keys ...string) {
	if s.replays(keptKeysUnmarked) {
		return
	}

	for _, node := range sorted(s.Keys[slot]) {
		inv := s.Keys[slot][node]
		kept := map[string]bool{}
		for _, fp := range keys {
			if inv.List().Has(fp) {
				kept[fp] = true
			}
		}
		if len(kept) > 0 {
			maps.Copy(kept, inv.Kept)
			inv.Kept = kept
			s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
		}
	}
}

// forgetKept clears the marks of keepCopies for the keys in a report.
func (i *Inventory) forgetKept(c *ReportKeys) {
	if len(i.Kept) == 0 {
		return
	}
	kept := maps.Clone(i.Kept)
	for _, fp := range c.Remove {
		delete(kept, fp)
	}
	for _, h := range c.Put {
		delete(kept, h.Fingerprint)
	}
	i.Kept = orNil(kept)
}

// pruneDeletions cancels the pending deletions that the slot's policy no longer calls for.
func (s *State) pruneDeletions(label string) {
	slot := s.Slots[label]
	for _, node := range sorted(s.Keys[label]) {
		inv := s.Keys[label][node]
		changed := false
		for _, fp := range sorted(inv.Gone) {
			if g := inv.Gone[fp]; !g.Due.IsZero() && !slot.followsDeletion(node, g.Key) {
				inv.cancelDeletion(fp)
				changed = true
			}
		}

		for _, fp := range sorted(inv.Bared) {
			if !slot.followsDeletion(node, inv.List().Get(fp)) {
				inv.cancelDeletion(fp)
				changed = true
			}
		}

		if changed {
			s.Keys = with(s.Keys, label, with(s.Keys[label], node, inv))
		}
	}
}

// handleNewKey handles a key that is new on a node. If a program has created it again, its pending deletion on other nodes is
// canceled. A key from a package cancels nothing, because it was sent before the deletion.
func (s *State) handleNewKey(slot, fp string, m Meta) {
	d, ordered := s.Destruction(slot, fp)
	followed := ordered && d.DeletedOn != ""
	if s.Slots[slot].Sync.Deletions == 0 && !followed { // fast path: this is called for every key
		return
	}
	if n, asked := d.Nodes[m.Node]; followed && asked && n.Time.IsZero() {
		return // the node reports the copy that it is ordered to destroy
	}

	var pending []string
	for node, inv := range s.Keys[slot] {
		if !inv.Gone[fp].Due.IsZero() {
			pending = append(pending, node)
		}
	}

	slices.Sort(pending)

	// Nothing is sent to a token before its first report. So a key in that report came with the token, even if a package with the key was
	// addressed to the node.
	brought := s.Keys[slot][m.Node].Reported.IsZero()
	if s.replays(firstReportsMayBeCopies) {
		brought = false
	}
	if (!followed && len(pending) == 0) || (!brought && s.Trips(slot, []string{fp}, m.Time).To(m.Node, fp, time.Time{}).Package != "") {
		return
	}
	if followed {
		s.Destroyed = without(s.Destroyed, d.Name())
	}

	for _, node := range pending {
		inv := s.Keys[slot][node]
		inv.cancelDeletion(fp)
		s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
	}

	s.keepCopies(slot, fp)
	s.record(m, Entry{Act: keysKeep, Object: "slot/" + slot, Result: Done, Scope: NewScope(nil, fp),
		Detail: "key " + fp + " was created again on node/" + m.Node + ", so its deletion is not followed"})
}
