package state

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// In protocol 3, one digest and one time cover the names, the public key object and the certificates of a key, and the last change
// counts. Protocol 4 gives each its own version (keys_entries.go).

// recordEntryChange records when a report changed a key's entry. A node that has only copied the change of another node reports the time
// of the original change. A node that reports the digest for the first time has changed nothing.
func (s *State) recordEntryChange(slot string, h *model.Held, old model.Held, at time.Time) {
	switch {
	case h.Stored == old.Stored && h.StoredSince.IsZero():
		h.StoredSince = old.StoredSince
	case h.StoredSince.After(at):
		h.StoredSince = at
	case h.StoredSince.IsZero() && h.Stored != "" && old.Stored != "":
		h.StoredSince = at
	}
	if old.Fingerprint == "" {
		s.inheritChangeTime(slot, h)
	}
}

// inheritChangeTime gives a copy of a key the latest change time of the copies with the same digest. So a copy that arrives with a change
// counts as newer than the copies without that change.
func (s *State) inheritChangeTime(slot string, h *model.Held) {
	for _, inv := range s.Keys[slot] {
		if stored, since := inv.List().Stored(h.Fingerprint); since.After(h.StoredSince) && stored == h.Stored {
			h.StoredSince = since
		}
	}
}

// LastReport returns the time of the last report on a slot, for Package.Listed.
func (s *State) LastReport(slot string, keys []string) (last time.Time) {
	for _, inv := range s.Keys[slot] {
		if inv.Reported.After(last) {
			last = inv.Reported
		}
		for _, fp := range keys { // a report in parts may be unfinished
			if at := inv.List().Get(fp).Touched(); at.After(last) {
				last = at
			}
		}
	}

	return last
}
