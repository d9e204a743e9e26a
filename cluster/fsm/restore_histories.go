package fsm

import (
	"cmp"
	"maps"
	"slices"
)

// The backups of one cluster can have several histories, for example after a rollback, or after a trial restore. The audit chain says
// which backup continues which. Dates do not: each history has its own newest file. This file has that rule, and the command with which
// a node corrects the keys that a restore waits for, once it has read a backup that the restored state does not include.

const restoreExpect = "restore.expect"

// Includes reports whether the history of s has passed through a backup of its cluster. The arguments are the backup's generation, and
// the number and hash of its last audit entry. If that entry has already left the log, the generation has to be one that s has had.
func (s *State) Includes(generation string, seq uint64, hash string) bool {
	s = s.Whole()
	if e, kept := s.EntryAt(seq); kept {
		return e.Hash == hash
	}
	if seq > LastAuditSeq(s) {
		return false
	}

	began := func(f Forced) bool { return f.Generation == generation }
	return generation == "" || generation == s.Cluster.Generation || slices.ContainsFunc(s.Forced, began)
}

// IsRehearsal reports whether the cluster was restored only to rehearse a restore.
func (s *State) IsRehearsal() bool { return s.Backup.After != nil && s.Backup.After.Rehearsal }

// LostKeysOf returns the keys of a slot, as a restore of s would record them. found says which backups have them.
func LostKeysOf(s *State, label string, found []FoundKey) map[string]LostKey {
	keys := map[string]LostKey{}
	for fp, k := range s.lostKeys(label) {
		if s.knowsKey(label, fp) || (s.Unfinished() && !k.Dismissed) {
			keys[fp] = k
		}
	}

	for _, f := range found {
		if _, destroyed := s.Destruction(label, f.Fingerprint); f.Slot != label || destroyed {
			continue
		}

		k := keys[f.Fingerprint]
		k.Label = cmp.Or(f.Latest.Label, k.Label, clipTo(f.Label, maxKeyLabel))
		k.Latest = f.Latest
		k.Stored = clipTo(f.Stored, maxText)
		keys[f.Fingerprint] = k
	}

	s.addProtections(label, keys)
	return keys
}

// KeyRevived reports whether a key is on a token although a later backup says that the lost cluster had given it up, and nobody has
// decided about that yet.
func (s *State) KeyRevived(slot, fp string) bool {
	k := s.lostSlot(slot).Keys[fp]
	if _, destroyed := s.Destruction(slot, fp); !k.GivenUp || k.Dismissed || destroyed {
		return false
	}

	for _, inv := range s.Keys[slot] {
		if inv.List().Has(fp) {
			return true
		}
	}
	return false
}

// An ExpectedKey is what a backup says about one key.
type ExpectedKey struct {
	Fingerprint string  `json:"fingerprint"`
	Key         LostKey `json:"key"`
}

// ExpectKeys is a node's report on a verified backup that the restored state does not include. It changes only what the checklist
// waits for: importing a key still takes a person, and the approvals for that.
type ExpectKeys struct {
	Slot     string `json:"slot"`
	Mode     string `json:"mode,omitempty"` // of the slot's token, in case the restored state lacks the slot
	Module   string `json:"module,omitempty"`
	Isolated bool   `json:"isolated,omitempty"`
	File     string `json:"file"` // the name of the backup

	// AsOf is the number of the backup's last audit entry, if it continues the restored backup. Otherwise it is 0, and the keys are offered.
	AsOf uint64        `json:"as_of,omitempty"`
	Hash string        `json:"hash,omitempty"` // of that entry
	Keys []ExpectedKey `json:"keys,omitempty"`

	Access LostAccess `json:"access,omitzero"` // counts only with AsOf, or for a slot that the checklist lacks

	Exported []Exported `json:"exported,omitempty"` // the records of exports that the restored state lacks
}

func (c *ExpectKeys) Kind() string               { return restoreExpect }
func (c *ExpectKeys) rules() rules               { return report(naming(c.Slot)) }
func (c *ExpectKeys) describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ExpectKeys) validate() error {
	return check(checkLabel(c.Slot), c.Access.validate(), checkText("mode", c.Mode, maxText), checkText("module", c.Module, maxText),
		optional(c.Hash, checkHash("hash of the audit entry", c.Hash)),
		checkText("the file name of the backup", c.File, maxText), checkRange("number of keys", len(c.Keys), 0, maxPackageKeys),
		checkRange("number of exports", len(c.Exported), 0, maxPackageKeys), checkEach(c.Exported, Exported.validate),
		checkEach(c.Keys, func(e ExpectedKey) error { return check(checkFingerprint(e.Fingerprint), e.Key.validate()) }))
}

// validate limits what a report can store for a key.
func (k LostKey) validate() error {
	return check(checkText("purpose", k.Use, maxText), checkRange("length of the label", len(k.Label), 0, maxLatestCopy),
		checkText("the file name of the backup", k.Stored, maxText), checkRange("length of the description of a key",
			len(k.Latest.ID)+len(k.Latest.Node)+len(k.Latest.Editions)+len(k.Latest.Backup), 0, maxLatestCopy),
		checkBlob("key label", k.Latest.Label, maxKeyLabel), k.Latest.Certs.validate(), checkOneOf("mode", k.Guard, "", Manual, Shared),
		checkRange("number of nodes", len(k.Only.Items()), 0, maxNodes),
		checkEach(k.Only.Items(), func(node string) error { return checkName("node name", node) }))
}

// maxLatestCopy is far more than the ID of a key and one checksum for each node take.
const maxLatestCopy = 8192

// apply ignores a backup that is earlier than one which a node has already reported, because nodes can have different files.
func (c *ExpectKeys) apply(s *State, m Meta) error {
	if !s.Unfinished() {
		return refuse("no-checklist")
	}

	for _, e := range c.Exported { // a key has left, in whichever history that was
		s.putExported(e)
	}

	after := *s.Backup.After
	slot, known := after.Slots[c.Slot]
	if !known {
		slot = LostSlot{Label: c.Slot, Mode: c.Mode, Module: c.Module, Later: true}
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
		slot.Keys = map[string]LostKey{}
	}
	for _, e := range c.Keys {
		slot.Keys[e.Fingerprint] = c.merge(slot.Keys, e)
	}

	s.orderLostSeals(c.Slot, after.Slots[c.Slot].Keys, slot.Keys)
	after.Slots = with(after.Slots, c.Slot, slot)
	s.Backup.After = &after
	if len(c.Keys) > 0 {
		s.record(m, Entry{Act: restoreExpect, Object: "slot/" + c.Slot, Result: Done, Scope: NewScope([]string{c.Slot}),
			Detail: clipTo(plural(len(c.Keys), "key")+", according to "+c.File, maxText)})
	}
	return nil
}

// merge returns the record of a key after the report. A report never undoes a dismissal, and never relaxes a key's protections.
func (c *ExpectKeys) merge(recorded map[string]LostKey, e ExpectedKey) LostKey {
	k, known := recorded[e.Fingerprint]
	switch {
	case !known:
		k = e.Key
		k.Offered = c.AsOf == 0
		k.Uploaded = false
		k.Dismissed = false
	case c.AsOf == 0:
	case e.Key.GivenUp:
		k.GivenUp = true
	default:
		k.Label = e.Key.Label
		k.Use = stricterUse(k.Use, e.Key.Use)
		k.Stored = e.Key.Stored
		k.Latest = e.Key.Latest
		k.Offered = e.Key.Offered && k.Offered
		k.GivenUp = false
		k.Uploaded = false
		k.Only = e.Key.Only
		k.Sealed = k.Sealed || e.Key.Sealed
		if e.Key.strictness() > k.strictness() {
			k.Guard = e.Key.Guard
		}
	}
	return k
}

// Tightens reports whether a report of k would change the protections that are recorded for a key.
func (k LostKey) Tightens(recorded LostKey) bool {
	return k.Only != recorded.Only || (k.Sealed && !recorded.Sealed) || k.strictness() > recorded.strictness()
}
