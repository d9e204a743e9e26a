package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// After a restore, a checklist says what is left to do. Package node/coverage/checklist derives it from the State, which keeps only what
// cannot be derived: where the lost keys are, what people have dismissed, and that the checklist is finished.

// Items of the checklist.
const (
	ItemModules  = "modules"
	ItemSlots    = "slots"
	ItemKeys     = "keys"
	ItemAccounts = "accounts"
	ItemClients  = "clients"
	ItemNodes    = "nodes"
	ItemOwner    = "owner"
	ItemBackup   = "backup"

	ItemProtection   = "protection"
	ItemDestinations = "destinations"
	ItemRecipients   = "recipients"
	ItemCRLs         = "crls"

	ItemAccess = "access"
	ItemClosed = "closed"
)

const (
	restoreDismiss = "restore.dismiss"
	restoreFinish  = "restore.finish"

	maxDismissals = 1000 // all of them are in one record of a snapshot
)

// A Dismissal is a person's decision that an item of the checklist, or some of its keys, needs nothing more.
type Dismissal struct {
	Item   string    `json:"item"`
	Slot   string    `json:"slot,omitempty"` // the slot of the keys
	Keys   int       `json:"keys,omitempty"` // the number of keys; see LostKey.Dismissed
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Reason string    `json:"reason"`
}

// A FoundKey says which backup has a key of the lost cluster.
type FoundKey struct {
	Slot, Fingerprint, Label string

	Uploaded bool   // the key is in the backup that is restored
	Stored   string // or in this other backup: "destination/file"

	Latest LatestCopy
}

// Unfinished reports whether the cluster was restored, and the checklist is not finished. A restore by an older program has no checklist.
func (s *State) Unfinished() bool {
	after := s.Backup.After
	return after != nil && len(after.Nodes) > 0 && after.Finished.IsZero()
}

// beginChecklist records which backups have the keys of the lost cluster. It changes the maps of s.Backup.After in place, which is safe
// because no other State shares them yet.
func (s *State) beginChecklist(lost *State, node string, found []FoundKey) {
	after := s.Backup.After
	for label, slot := range after.Slots {
		for fp, k := range slot.Keys { // some keys are carried over from an earlier restore
			k.Uploaded = false
			k.Dismissed = k.Dismissed || (!lost.Unfinished() && !lost.knowsKey(label, fp))
			slot.Keys[fp] = k
		}
		if inv, kept := s.Keys[label][node]; kept { // the token may have changed since the backup, so the node lists it again
			inv.Reported = time.Time{}
			s.Keys = with(s.Keys, label, with(s.Keys[label], node, inv))
		}
	}

	for _, f := range found {
		slot, known := after.Slots[f.Slot]
		if _, destroyed := s.Destruction(f.Slot, f.Fingerprint); !known || destroyed {
			continue
		}

		k, listed := slot.Keys[f.Fingerprint]
		if !listed { // the key was so new that no node had reported it
			k.Label = clipTo(f.Label, maxKeyLabel)
		}

		s.Spare(&f.Latest)
		k.Latest = f.Latest
		k.Label = cmp.Or(f.Latest.Label, k.Label)

		k.Stored = clipTo(f.Stored, maxText)
		k.Uploaded = f.Uploaded
		if slot.Keys == nil {
			slot.Keys = map[string]LostKey{}
		}
		slot.Keys[f.Fingerprint] = k
		after.Slots[f.Slot] = slot
	}
}

// KeyRestored reports whether the checklist no longer waits for a key: a node has listed the key on its token since the restore, a person
// has ordered its destruction, a person has removed its last copy after the restore, or a later backup says that it was given up.
func (s *State) KeyRestored(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Has(fp) && !inv.Reported.IsZero() {
			return true
		}
		if g := inv.Gone[fp]; g.Confirmed && s.Backup.After != nil && g.At.After(s.Backup.After.Time) {
			return true
		}
	}
	_, destroyed := s.Destruction(slot, fp)
	return destroyed || s.lostSlot(slot).Keys[fp].GivenUp
}

// DismissItem ends an item of the checklist without doing it. For ItemKeys, it covers only the keys that it names. For
// ItemAccess, it covers only the access that is wider now.
type DismissItem struct {
	Item   string   `json:"item"`
	Slot   string   `json:"slot,omitempty"`
	Keys   []string `json:"keys,omitempty"` // fingerprints
	Reason string   `json:"reason"`
}

func (c *DismissItem) Kind() string               { return restoreDismiss }
func (c *DismissItem) rules() rules               { return scriptable(naming(c.Slot, c.Keys...), noEffects) }
func (c *DismissItem) describe() (string, string) { return "checklist/" + c.Item, c.Reason }

func (c *DismissItem) validate() error {
	if err := checkOneOf("item of the checklist", c.Item, ItemModules, ItemSlots, ItemKeys,
		ItemAccounts, ItemClients, ItemNodes, ItemOwner, ItemBackup, ItemChanges, ItemCode, ItemCards, ItemPeople,
		ItemProtection, ItemDestinations, ItemRecipients, ItemCRLs, ItemAccess, ItemClosed); err != nil {
		return err
	}

	switch {
	case strings.TrimSpace(c.Reason) == "":
		return Errorf(Invalid, "a reason is needed for the audit log")
	case c.Item != ItemKeys && (c.Slot != "" || len(c.Keys) > 0):
		return Errorf(Invalid, "the item %q is dismissed as a whole: name no slot and no keys", c.Item)
	case c.Item != ItemKeys:
		return checkText("reason", c.Reason, maxReason)
	}

	return check(checkEach(c.Keys, checkFingerprint), checkLabel(c.Slot),
		checkRange("number of keys to dismiss", len(c.Keys), 1, maxPackageKeys), checkText("reason", c.Reason, maxReason))
}

// apply writes its own audit entries: one for each key, because one entry is too short to name them all.
func (c *DismissItem) apply(s *State, m Meta) error {
	if slices.Contains(recheckItems, c.Item) {
		return s.confirmItem(c, m)
	}
	if !s.Unfinished() {
		return refuse("no-checklist")
	}

	after := *s.Backup.After
	switch {
	case len(after.Dismissed) >= maxDismissals && (c.Item == ItemKeys || c.Item == ItemAccess):
		return refuse("dismissals-full", len(after.Dismissed))
	case after.ItemDismissed(c.Item):
		return refuse("dismissed-already", c.Item)
	}

	entries := []Entry{{Detail: c.Reason}}
	if c.Item == ItemAccess {
		if entries = s.acceptWidenings(&after, c.Reason); len(entries) == 0 {
			return refuse("dismissed-already", c.Item)
		}
	}
	if c.Item == ItemKeys {
		slot := after.Slots[c.Slot]
		slot.Keys = maps.Clone(slot.Keys)
		entries = nil
		for _, fp := range c.Keys {
			k, lost := slot.Keys[fp]
			if !lost || k.Dismissed || (s.KeyRestored(c.Slot, fp) && !s.KeyRevived(c.Slot, fp)) {
				return refuse("key-not-missing", clip(fp), c.Slot)
			}
			k.Dismissed = true
			slot.Keys[fp] = k
			entries = append(entries, Entry{Scope: NewScope([]string{c.Slot}, fp),
				Detail: clipTo("key "+strings.Map(printable, clip(k.Label))+" ("+fp+") of slot/"+c.Slot+": "+c.Reason, maxText)})
		}

		after.Slots = with(after.Slots, c.Slot, slot)
		s.forgetVanished(c.Slot, slices.Values(c.Keys))
	}

	after.Dismissed = append(slices.Clip(after.Dismissed),
		Dismissal{Item: c.Item, Slot: c.Slot, Keys: len(c.Keys), Time: m.Time, By: m.Actor.String(), Reason: c.Reason})
	s.Backup.After = &after
	for _, e := range entries {
		s.record(m, Entry{Act: restoreDismiss, Object: "checklist/" + c.Item, Result: Done, Detail: e.Detail, Scope: e.Scope})
	}
	return nil
}

// FinishRestore is a node's report that each item of the checklist is done or dismissed. Later changes do not reopen the checklist.
type FinishRestore struct{}

func (c *FinishRestore) Kind() string               { return restoreFinish }
func (c *FinishRestore) rules() rules               { return report(noScope) }
func (c *FinishRestore) describe() (string, string) { return "checklist/all", "" }
func (c *FinishRestore) validate() error            { return nil }

func (c *FinishRestore) apply(s *State, m Meta) error {
	if !s.Unfinished() {
		return nil // another node was first
	}
	after := *s.Backup.After
	after.Finished = m.Time
	s.Backup.After = &after
	s.record(m, Entry{Act: restoreFinish, Object: "backup/" + after.Backup, Result: Done, Detail: plural(len(after.Dismissed), "dismissal")})
	return nil
}
