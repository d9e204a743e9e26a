package state

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// WatchedCRLs returns the lists that slots watch, ordered by issuer and slot.
func (s *State) WatchedCRLs() (list []model.WatchedCRL) {
	for _, name := range cow.SortedKeys(s.Watched) {
		w := s.Watched[name]
		if _, exists := s.Slots[w.Slot]; exists && !w.Stopped {
			list = append(list, w)
		}
	}
	return list
}

// WatchedCRL returns the record of an issuer's list, and whether the slot watches it.
func (s *State) WatchedCRL(slot, issuer string) (w model.WatchedCRL, watched bool) {
	w, known := s.Watched[model.WatchedName(slot, issuer)]
	return w, known && !w.Stopped
}

// AfterWatch returns the record that a command leads to.
func (s *State) AfterWatch(c *commands.WatchCRL) (model.WatchedCRL, error) {
	if _, exists := s.Slots[c.Slot]; !exists {
		return model.WatchedCRL{}, model.Refuse("no-slot", c.Slot)
	}

	old, known := s.Watched[model.WatchedName(c.Slot, c.Issuer.Fingerprint)]
	if !known && len(s.Watched) >= model.MaxWatched {
		return model.WatchedCRL{}, model.Refuse("watched-full", model.MaxWatched)
	}

	list, err := FollowingList(old.List, c.List)
	return model.WatchedCRL{Slot: c.Slot, Issuer: c.Issuer, Address: cmp.Or(c.Address, old.Address), List: list}, err
}

// FollowingList returns what is kept when the list next follows old.
//
// A revocation of one of the slot's certificates stays also if next lacks it, as after the certificate's expiry. Only a later list can
// release a hold. Two nodes may know different certificates of the slot, so their reports of one list add up.
func FollowingList(old, next model.WatchedList) (model.WatchedList, error) {
	if next.Precedes(old) {
		return old, model.Refuse("watched-older", old.ThisUpdate.UTC().Format(time.DateTime)+" UTC")
	}

	entries := map[string]model.WatchedEntry{}
	later := old.Precedes(next)
	for _, e := range old.Entries {
		if !later || (e.Ours && e.Reason != model.ReasonHold) {
			entries[e.Serial] = e
		}
	}

	for _, e := range next.Entries {
		before, _ := old.Entry(e.Serial)
		e.Ours = e.Ours || before.Ours
		e.Key = cmp.Or(e.Key, before.Key)
		if before.Ours && before.Reason != model.ReasonHold && (e.Reason == model.ReasonHold || before.Compromises()) {
			e.Reason = before.Reason
		}
		entries[e.Serial] = e
	}
	if len(entries) > model.MaxWatchedEntries {
		return old, model.Refuse("watched-too-long", model.MaxWatchedEntries)
	}

	next.Entries = slices.SortedFunc(maps.Values(entries), func(a, b model.WatchedEntry) int { return cmp.Compare(a.Serial, b.Serial) })
	return next, nil
}

// WithoutWatch returns State.Watched after a slot has stopped watching a list. The revocations of its certificates stay.
func (s *State) WithoutWatch(slot, issuer string) map[string]model.WatchedCRL {
	name := model.WatchedName(slot, issuer)
	w := s.Watched[name]
	ours := slices.DeleteFunc(slices.Clone(w.List.Entries), func(e model.WatchedEntry) bool { return !e.Ours })
	if len(ours) == 0 {
		return model.OrNil(cow.Without(s.Watched, name))
	}
	return cow.With(s.Watched, name, model.WatchedCRL{Slot: slot, Issuer: w.Issuer, List: model.WatchedList{Entries: ours}, Stopped: true})
}
