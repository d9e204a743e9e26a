package fsm

import (
	"slices"
	"time"
)

// A restored cluster starts without the tokens and keys of the lost nodes. This file records which slots and keys the lost cluster had,
// so that the checklist can wait for the keys, and the keys keep their purposes when they come back.

// A LostSlot is a slot as the lost cluster had it. Mode, Level and Module are those of the token that the restored node had or
// is to get.
type LostSlot struct {
	Label  string             `json:"label"`
	Mode   string             `json:"mode"`
	Level  int                `json:"level,omitempty"`
	Module string             `json:"module"`
	Keys   map[string]LostKey `json:"keys,omitempty"` // by fingerprint: those of all nodes, except keys that were to be destroyed

	Later    bool   `json:"later,omitempty"`      // the restored backup lacks the slot, and another one has it
	Isolated bool   `json:"isolated,omitempty"`   // with Later: it was isolated, so its keys stay hidden until it is created
	AsOf     uint64 `json:"as_of,omitempty"`      // the last audit entry of a later backup that has decided which keys are wanted
	AsOfHash string `json:"as_of_hash,omitempty"` // the hash of that entry

	Access   LostAccess `json:"access,omitzero"`
	Accepted []string   `json:"accepted,omitempty"` // identifies the wider access that a person has accepted
	Creating []string   `json:"creating,omitempty"` // nodes that have begun to create a token for the custodians
}

// A LostKey is a key that the lost cluster had.
type LostKey struct {
	Label string `json:"label,omitempty"`
	Use   string `json:"use,omitempty"`   // UseCA or UseOCSP; empty: another purpose
	Bound bool   `json:"bound,omitempty"` // no node could take it out of its HSM

	Uploaded  bool   `json:"uploaded,omitempty"`  // it is in the backup that was restored
	Stored    string `json:"stored,omitempty"`    // or in this one, as far as the lost cluster knew: "destination/file"
	Dismissed bool   `json:"dismissed,omitempty"` // the checklist does not wait for it

	Latest LatestCopy `json:"latest,omitzero"`

	Offered bool `json:"offered,omitempty"`  // only another history has it, so a person decides whether to restore it
	GivenUp bool `json:"given_up,omitempty"` // a later backup says that the cluster had destroyed or removed it

	Guard  string       `json:"guard,omitempty"`  // Manual or Shared: the mode of the least protected token that had it; else empty
	Only   List[string] `json:"only,omitzero"`    // the nodes that had it, if it was not copied automatically and others lacked it
	Sealed bool         `json:"sealed,omitempty"` // it was non-extractable, or about to become so for its client; see SealOrder
}

// A LatestCopy describes a key as it was when its cluster was lost, so that no older backup restores earlier names or certificates.
type LatestCopy struct {
	ID       string `json:"id,omitempty"`       // CKA_ID in hexadecimal
	Node     string `json:"node,omitempty"`     // a node that had it like that
	Editions string `json:"editions,omitempty"` // its checksums in package catalog
	Backup   string `json:"backup,omitempty"`   // the ID of a backup that is known to have it like that
	Outdated bool   `json:"outdated,omitempty"` // the uploaded backup has only an earlier edition
	Secret   bool   `json:"secret,omitempty"`   // it is a secret key, so no other key may have its label

	Label string `json:"label,omitempty"` // CKA_LABEL; empty unless the state has both names exactly
	Certs Certs  `json:"certs,omitempty"` // identifies its certificates

	ProtectedSince time.Time `json:"protected_since,omitzero"` // see Held; zero unless a key domain protected all copies
	Born           bool      `json:"born_protected,omitempty"` // likewise
}

// recordLostCluster records the slots and keys of the lost cluster in s, which is being restored on one node.
func (s *State) recordLostCluster(lost *State, node string) {
	after := s.Backup.After
	after.Nodes = sorted(lost.Nodes)
	earlier := lost.Backup.After
	if lost.Unfinished() { // keep what an earlier, unfinished restore still waits for
		after.Closed = append(after.Closed, lost.StillClosed()...)
		slices.Sort(after.Closed)
		if len(earlier.Nodes) > len(after.Nodes) && !earlier.ItemDismissed(ItemNodes) {
			after.Nodes = earlier.Nodes
		}
	}

	for _, label := range sorted(lost.Slots) {
		slot := s.Slots[label]
		vacated := lost.Slots[label].vacated(func(name string) bool { _, stays := slot.Seats[name]; return !stays })
		slot.Vacant = vacated.Vacant
		if len(slot.Seats) == 0 || len(slot.Custody) == 0 {
			slot.Custody = vacated.Custody
		}
		s.Slots = with(s.Slots, label, slot)
		here, vacant := slot.Vacancy(node)
		if !vacant {
			here = slot.Seats[node].vacancy()
		}

		record := LostSlot{Label: label, Mode: here.Mode, Level: here.Level, Module: here.Module, Keys: lost.lostKeys(label)}
		record.Access = LostAccessOf(lost, label)
		lost.addProtections(label, record.Keys)
		s.orderLostSeals(label, nil, record.Keys)
		after.Slots = with(after.Slots, label, record)
	}
}

// lostKeys lists the keys that a slot has, and those that it still misses since an earlier restore.
func (s *State) lostKeys(label string) map[string]LostKey {
	keys := map[string]LostKey{}
	for fp, k := range s.lostSlot(label).Keys {
		if !s.knowsKey(label, fp) && !k.GivenUp {
			keys[fp] = k
		}
	}

	for _, node := range sorted(s.Keys[label]) {
		for fp, h := range s.Keys[label][node].List().All() {
			k, seen := keys[fp]
			if !seen {
				k = LostKey{Label: h.Label, Bound: true}
			}
			k.Use = stricterUse(k.Use, h.Use)
			k.Bound = k.Bound && (!h.Extractable || h.Obstacle != "")
			keys[fp] = k
		}
	}

	for fp := range keys {
		if _, ordered := s.Destruction(label, fp); ordered {
			delete(keys, fp)
		}
	}

	if len(keys) == 0 {
		return nil // as a snapshot has it
	}
	return keys
}

// lostSlot returns a slot as it was before the last restore. It is zero if the cluster was never restored.
func (s *State) lostSlot(label string) LostSlot {
	if s.Backup.After == nil {
		return LostSlot{}
	}
	return s.Backup.After.Slots[label]
}

// formerUse returns the purpose of a key that no node knows. It takes the strictest one from the lost cluster, removed tokens, the record
// of a vanished key, and the backups that the key is being restored from. Empty means neither UseCA nor UseOCSP.
func (s *State) formerUse(label, fp string) string {
	use := stricterUse(s.lostSlot(label).Keys[fp].Use, s.originUse(label, fp))
	use = stricterUse(use, s.Vanished[destructionName(label, fp)].Key.Use)
	for _, p := range s.Packages {
		if p.Backup != nil && p.Slot == label {
			use = stricterUse(use, p.Backup.Uses[fp])
		}
	}
	return use
}

// stricterUse combines two reported purposes of a key: it is a CA key if either says so.
func stricterUse(a, b string) string {
	if a == UseCA || b == "" {
		return a
	}
	return b
}

// knowsKey reports whether some node has a key in a slot, or remembers that it was removed.
func (s *State) knowsKey(label, fp string) bool {
	for _, inv := range s.Keys[label] {
		has := inv.List().Has(fp)
		if _, had := inv.Gone[fp]; has || had {
			return true
		}
	}
	return false
}

// SuspendedClients lists the signing clients that an event has closed, and that nobody has opened, revoked or kept closed, by name.
func (s *State) SuspendedClients() []string {
	return slices.DeleteFunc(sorted(s.SigningClients), func(name string) bool { return !s.SigningClients[name].AwaitsDecision() })
}

// encodeBackup writes the snapshot records for s.Backup. The keys of a lost cluster are too many for one record.
func (s *State) encodeBackup(w *recordWriter) {
	if s.Backup.IsZero() {
		return
	}

	b := s.Backup
	var lost map[string]LostSlot
	if b.After != nil {
		after := *b.After
		lost = after.Slots
		after.Slots = nil
		b.After = &after
	}

	b.Keys = nil
	b.Tested = nil
	b.Proved = nil
	w.put(record{Type: "backup", Value: b})
	putAll(w, "backed-up", s.Backup.Keys)
	putAll(w, "tested", s.Backup.Tested)
	putAll(w, "proved", s.Backup.Proved)

	for _, label := range sorted(lost) {
		slot := lost[label]
		slot.Keys = nil
		w.put(record{Type: "lost-slot", Key: label, Value: slot})
		putAll(w, "lost-key", lost[label].Keys)
	}
}

// readLost reads the records that encodeBackup writes after the first.
func (r *reader) readLost(raw rawRecord) error {
	after := r.state.Backup.After
	if after == nil {
		return Errorf(Internal, "a lost slot without a restore")
	}
	if raw.Type == "lost-slot" {
		r.slot = raw.Key
		return set(&after.Slots, raw.Key, raw.Value)
	}
	return within(after.Slots, r.slot, func(slot *LostSlot) error { return set(&slot.Keys, raw.Key, raw.Value) })
}
