package state

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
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

// ChangedBy says who changed an object last, as far as the audit trail tells.
func (s *State) ChangedBy(kind, object string) string {
	family, _, _ := strings.Cut(kind, ".")
	for _, e := range slices.Backward(s.Audit) {
		if e.Object == object && e.Result == model.Done && (e.Act == kind || e.Act == family+".put" || e.Act == family+".set" || e.Act == family+".remove") {
			return e.Actor.Name
		}
	}
	return ""
}

// RefusalEntry completes the audit entry of a refused command, in the form of the cluster's protocol.
func (s *State) RefusalEntry(e model.Entry, why *model.Error) model.Entry {
	e.Result = model.Refused
	asSentence := s.Replays(earlier.RefusalsAsSentences)
	if asSentence || why.Reason == "" {
		e.Detail = why.LegacySentence()
		return e
	}
	e.Reason = why.Reason
	e.Values = why.Values
	return e
}

// LegacyCount returns a number that protocol 2 recorded with its noun.
func LegacyCount(n int, before string) model.LegacyValue {
	return model.LegacyValue{Value: strconv.Itoa(n), Text: before}
}
