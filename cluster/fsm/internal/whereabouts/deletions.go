package whereabouts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Applications delete keys themselves. If a slot's synchronization settings say so, the other nodes follow: a key that a program has
// deleted from the token of one node is destroyed on the others after a delay, unless a user keeps it. The same holds for the key's
// certificates.
//
// The node where the key was deleted has to prove the deletion (node/keys/inventory/marks.go), and confirm it after the delay. So nothing is
// deleted because a token was exchanged, restored or cannot be read, or because its node is offline when the delay ends
// (postponeDeletion).
//
// This file records the deletions that nodes report. Package fsm has the commands that follow or cancel them.

// RecordDeletions handles the keys in a report that another program has deleted, or whose certificates it has all deleted. It sets the
// time at which the other nodes follow, and writes the audit entry. If the token looks damaged, they wait for a person instead.
func RecordDeletions(s *state.State, c *commands.ReportKeys, held *model.Inventory, m model.Meta) {
	slot := s.Slots[c.Slot]
	due := m.Time.Add(slot.Sync.Delay())
	var names, keys []string
	for _, fp := range c.Deleted {
		if held.Kept[fp] {
			continue
		}

		if h, has := held.List().Lookup(fp); has && h.Certs == "" && h.CertsSince.Equal(m.Time) && slot.FollowsDeletion(m.Node, h) {
			held.MarkCertsDeleted(fp, due, s.Protocol())
			names = append(names, "certificates of "+h.Label+" ("+fp+")")
			keys = append(keys, fp)
		}

		if g, gone := held.Gone[fp]; gone && g.At.Equal(m.Time) && slot.FollowsDeletion(m.Node, g.Key) {
			g.Due = due
			held.Gone = cow.With(held.Gone, fp, g)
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

	if s.IsMassLoss(c.Slot, m.Node, held, m.Time) {
		alert := model.AlertLoss
		for _, fp := range cow.SortedKeys(held.Gone) {
			if g := held.Gone[fp]; !g.Due.IsZero() && m.Time.Sub(g.At) < model.MassLossWindow {
				if g.Loss && held.Losing { // an earlier report of this loss has raised the alert
					alert = ""
				}
				g.Loss = true
				held.Gone = cow.With(held.Gone, fp, g)
			}
		}

		held.Losing = !s.Replays(earlier.LostKeysUnlogged)
		trail.Record(s, m, model.Entry{Act: model.ActDeleted, Object: "slot/" + c.Slot, Result: model.Done, Scope: model.NewScope(nil, keys...), Alert: alert,
			Detail: model.ClipTo(fmt.Sprintf("most keys are gone from the token of node/%s at once, so no other node follows before a person says so: %s",
				m.Node, what), model.MaxText-10)})
		return
	}

	trail.Record(s, m, model.Entry{Act: model.ActDeleted, Object: "slot/" + c.Slot, Result: model.Done, Scope: model.NewScope(nil, keys...),
		Detail: model.ClipTo(fmt.Sprintf("by another program on node/%s; other nodes follow at %s, unless somebody keeps it: %s",
			m.Node, due.UTC().Format(time.RFC3339), what), model.MaxText-10)})
}

// KeepCopies notes a decision that keys stay. A closed token may have lost one of them before the decision, and its node finds that out
// only later. So no deletion of such a key is followed until the node has seen the key on its token again.
func KeepCopies(s *state.State, slot string, keys ...string) {
	if s.Replays(earlier.KeptKeysUnmarked) {
		return
	}

	for _, node := range cow.SortedKeys(s.Keys[slot]) {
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
			s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
		}
	}
}

// ForgetKept clears the marks of KeepCopies for the keys in a report.
func ForgetKept(i *model.Inventory, c *commands.ReportKeys) {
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
	i.Kept = model.OrNil(kept)
}

// PruneDeletions cancels the pending deletions that the slot's policy no longer calls for.
func PruneDeletions(s *state.State, label string) {
	slot := s.Slots[label]
	for _, node := range cow.SortedKeys(s.Keys[label]) {
		inv := s.Keys[label][node]
		changed := false
		for _, fp := range cow.SortedKeys(inv.Gone) {
			if g := inv.Gone[fp]; !g.Due.IsZero() && !slot.FollowsDeletion(node, g.Key) {
				inv.CancelDeletion(fp)
				changed = true
			}
		}

		for _, fp := range cow.SortedKeys(inv.CertificatesDeleted) {
			if !slot.FollowsDeletion(node, inv.List().Get(fp)) {
				inv.CancelDeletion(fp)
				changed = true
			}
		}

		if changed {
			s.Keys = cow.With(s.Keys, label, cow.With(s.Keys[label], node, inv))
		}
	}
}

// HandleNewKey handles a key that is new on a node. If a program has created it again, its pending deletion on other nodes is
// canceled. A key from a package cancels nothing, because it was sent before the deletion.
func HandleNewKey(s *state.State, slot, fp string, m model.Meta) {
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
	if s.Replays(earlier.FirstReportsMayBeCopies) {
		brought = false
	}
	if (!followed && len(pending) == 0) || (!brought && s.Trips(slot, []string{fp}, m.Time).To(m.Node, fp, time.Time{}).Package != "") {
		return
	}
	if followed {
		s.Destroyed = cow.Without(s.Destroyed, d.Name())
	}

	for _, node := range pending {
		inv := s.Keys[slot][node]
		inv.CancelDeletion(fp)
		s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
	}

	KeepCopies(s, slot, fp)
	trail.Record(s, m, model.Entry{Act: model.ActKeysKeep, Object: "slot/" + slot, Result: model.Done, Scope: model.NewScope(nil, fp),
		Detail: "key " + fp + " was created again on node/" + m.Node + ", so its deletion is not followed"})
}
