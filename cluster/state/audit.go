package state

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// LastTime returns the time of the last audit entry, or zero if there is none.
func (s *State) LastTime() time.Time {
	if n := len(s.Audit); n > 0 {
		return s.Audit[n-1].Time
	}
	return time.Time{}
}

// KeysOfClient returns the keys that a signing client can use. It returns nil for a client that is not limited to named keys: its
// entries are about the whole slot.
func (s *State) KeysOfClient(client *model.Client) []string {
	if s.Replays(earlier.ClientEntriesOmitKeys) {
		return nil
	}
	if client == nil || len(client.Keys) == 0 {
		return nil
	}

	grant := access.Grant{Way: access.Client, Slot: client.Slot, KeyNames: client.Keys, Uses: client.Uses, Rights: client.Rights}
	return s.WithClientKeys(grant).Keys
}

// ExistingSlots keeps the labels in list that a slot has or had. Recording other labels would let anyone fill the audit log through refused
// commands.
func (s *State) ExistingSlots(list []string) []string {
	removed := SlotLabels(slices.Collect(maps.Values(s.Removed)))
	return slices.DeleteFunc(list, func(label string) bool { return s.Slots[label].Label == "" && !slices.Contains(removed, label) })
}

// AnyKnows reports whether a key is or was in one of the slots.
func (s *State) AnyKnows(slots []string, fp string) bool {
	return slices.ContainsFunc(slots, func(label string) bool { return s.Knows(s.Slots[label], fp) })
}

// EntryAt finds an entry of the trail by its number.
func (s *State) EntryAt(seq uint64) (model.Entry, bool) {
	if len(s.Audit) == 0 || seq < s.Audit[0].Seq || seq > LastAuditSeq(s) {
		return model.Entry{}, false
	}
	if s.Whole() == s {
		return s.Audit[seq-s.Audit[0].Seq], true
	}
	if at, found := slices.BinarySearchFunc(s.Audit, seq, func(e model.Entry, seq uint64) int { return cmp.Compare(e.Seq, seq) }); found { // a view has gaps
		return s.Audit[at], true
	}
	return model.Entry{}, false
}

// LastAuditSeq returns the number of the newest entry in the audit log, or 0.
func LastAuditSeq(s *State) uint64 {
	if n := len(s.Audit); n > 0 {
		return s.Audit[n-1].Seq
	}
	return 0
}

func (s *State) encodeNotices(w *recordWriter) {
	if l := s.Notices; l.Version > 0 {
		w.put(record{Type: "notices", Value: model.Notices{Version: l.Version, Recipients: l.Recipients}})
		putAll(w, "notice", l.List)
	}
}
