package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// After a restore, a checklist says what is left to do. Package node/coverage/checklist derives it from the State, which keeps only what
// cannot be derived: where the lost keys are, what people have dismissed, and that the checklist is finished.

// beginChecklist records which backups have the keys of the lost cluster. It changes the maps of s.Backup.After in place, which is safe
// because no other State shares them yet.
func beginChecklist(s, lost *state.State, node string, found []model.FoundKey) {
	after := s.Backup.After
	for label, slot := range after.Slots {
		for fp, k := range slot.Keys { // some keys are carried over from an earlier restore
			k.Uploaded = false
			k.Dismissed = k.Dismissed || (!lost.Unfinished() && !lost.KnowsKey(label, fp))
			slot.Keys[fp] = k
		}
		if inv, kept := s.Keys[label][node]; kept { // the token may have changed since the backup, so the node lists it again
			inv.Reported = time.Time{}
			s.Keys = cow.With(s.Keys, label, cow.With(s.Keys[label], node, inv))
		}
	}

	for _, f := range found {
		slot, known := after.Slots[f.Slot]
		if _, destroyed := s.Destruction(f.Slot, f.Fingerprint); !known || destroyed {
			continue
		}

		k, listed := slot.Keys[f.Fingerprint]
		if !listed { // the key was so new that no node had reported it
			k.Label = model.ClipTo(f.Label, model.MaxKeyLabel)
		}

		s.Spare(&f.Latest)
		k.Latest = f.Latest
		k.Label = cmp.Or(f.Latest.Label, k.Label)

		k.Stored = model.ClipTo(f.Stored, model.MaxText)
		k.Uploaded = f.Uploaded
		if slot.Keys == nil {
			slot.Keys = map[string]model.LostKey{}
		}
		slot.Keys[f.Fingerprint] = k
		after.Slots[f.Slot] = slot
	}
}

// applyExpectKeys ignores a backup that is earlier than one which a node has already reported, because nodes can have different files.
func applyExpectKeys(c *commands.ExpectKeys, s *state.State, m model.Meta) error {
	if !s.Unfinished() {
		return model.Refuse("no-checklist")
	}

	for _, e := range c.Exported { // a key has left, in whichever history that was
		putExported(s, e)
	}

	after := *s.Backup.After
	slot, known := after.Slots[c.Slot]
	if !known {
		slot = model.LostSlot{Label: c.Slot, Mode: c.Mode, Module: c.Module, Later: true}
	}
	if c.AsOf != 0 && c.AsOf < slot.AsOf {
		return nil
	}

	if (c.AsOf != 0 || !known) && len(c.Access.Tokens) > 0 {
		slot.Access = c.Access
	}

	slot.Isolated = slot.Isolated || (slot.Later && c.Isolated)
	if c.AsOf != 0 {
		slot.AsOf = c.AsOf
		slot.AsOfHash = c.Hash
	}

	slot.Keys = maps.Clone(slot.Keys)
	if slot.Keys == nil && len(c.Keys) > 0 {
		slot.Keys = map[string]model.LostKey{}
	}
	for _, e := range c.Keys {
		slot.Keys[e.Fingerprint] = c.Merge(slot.Keys, e)
	}

	orderLostSeals(s, c.Slot, after.Slots[c.Slot].Keys, slot.Keys)
	after.Slots = cow.With(after.Slots, c.Slot, slot)
	s.Backup.After = &after
	if len(c.Keys) > 0 {
		trail.Record(s, m, model.Entry{Act: commands.ActRestoreExpect, Object: "slot/" + c.Slot, Result: model.Done, Scope: model.NewScope([]string{c.Slot}),
			Detail: model.ClipTo(model.Plural(len(c.Keys), "key")+", according to "+c.File, model.MaxText)})
	}
	return nil
}

// applyDismissItem writes its own audit entries: one for each key, because one entry is too short to name them all.
func applyDismissItem(c *commands.DismissItem, s *state.State, m model.Meta) error {
	if slices.Contains(recheckItems, c.Item) {
		return confirmItem(s, c, m)
	}
	if !s.Unfinished() {
		return model.Refuse("no-checklist")
	}

	after := *s.Backup.After
	switch {
	case len(after.Dismissed) >= commands.MaxDismissals && (c.Item == model.ItemKeys || c.Item == model.ItemAccess):
		return model.Refuse("dismissals-full", len(after.Dismissed))
	case after.ItemDismissed(c.Item):
		return model.Refuse("dismissed-already", c.Item)
	}

	entries := []model.Entry{{Detail: c.Reason}}
	if c.Item == model.ItemAccess {
		if entries = s.AcceptWidenings(&after, c.Reason); len(entries) == 0 {
			return model.Refuse("dismissed-already", c.Item)
		}
	}
	if c.Item == model.ItemKeys {
		slot := after.Slots[c.Slot]
		slot.Keys = maps.Clone(slot.Keys)
		entries = nil
		for _, fp := range c.Keys {
			k, lost := slot.Keys[fp]
			if !lost || k.Dismissed || (s.KeyRestored(c.Slot, fp) && !s.KeyRevived(c.Slot, fp)) {
				return model.Refuse("key-not-missing", model.Clip(fp), c.Slot)
			}
			k.Dismissed = true
			slot.Keys[fp] = k
			entries = append(entries, model.Entry{Scope: model.NewScope([]string{c.Slot}, fp),
				Detail: model.ClipTo("key "+strings.Map(model.Printable, model.Clip(k.Label))+" ("+fp+") of slot/"+c.Slot+": "+c.Reason, model.MaxText)})
		}

		after.Slots = cow.With(after.Slots, c.Slot, slot)
		whereabouts.ForgetVanished(s, c.Slot, slices.Values(c.Keys))
	}

	after.Dismissed = append(slices.Clip(after.Dismissed),
		model.Dismissal{Item: c.Item, Slot: c.Slot, Keys: len(c.Keys), Time: m.Time, By: m.Actor.String(), Reason: c.Reason})
	s.Backup.After = &after
	for _, e := range entries {
		trail.Record(s, m, model.Entry{Act: commands.ActRestoreDismiss, Object: "checklist/" + c.Item, Result: model.Done, Detail: e.Detail, Scope: e.Scope})
	}
	return nil
}

func applyFinishRestore(s *state.State, m model.Meta) error {
	if !s.Unfinished() {
		return nil // another node was first
	}
	after := *s.Backup.After
	after.Finished = m.Time
	s.Backup.After = &after
	trail.Record(s, m, model.Entry{Act: commands.ActRestoreFinish, Object: "backup/" + after.Backup, Result: model.Done,
		Detail: model.Plural(len(after.Dismissed), "dismissal")})
	return nil
}
