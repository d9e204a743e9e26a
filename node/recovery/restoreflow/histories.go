package restoreflow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/coverage/checklist"
)

// This file orders backups by their audit chain. A backup that no other one continues is the end of a history. Usually there is one.

// An inspected backup is one that the recovery code has verified.
type inspected struct {
	*file
	*restore.Contents
}

// An end is the last backup of a history.
type end struct {
	inspected
	keys map[slotKey]model.LostKey // those that its cluster had, or still waited for
}

// A survey is the result of ordering some files.
type survey struct {
	of       []*file // set by surveyOf
	ends     []end
	aside    []asideEnd // ends that a restore does not begin from
	unusable []unusableFile
}

type asideEnd struct {
	*file
	why string // a sentence about its history
}

type unusableFile struct {
	*file
	why error
}

// isIn reports whether the history of a state has passed through a file.
func (f *file) isIn(s *state.State) bool {
	return f.Cluster.ID == s.Cluster.ID && s.Includes(f.Cluster.Generation, f.Audit.Seq, f.Audit.Hash)
}

// findEnds orders the files of list, which must begin with the longest chain. all also has the files that need no ordering.
func (f *Flow) findEnds(ctx context.Context, list, all []*file) (found survey) {
	for _, from := range list {
		if found.covers(from) {
			continue
		}

		c, err := f.inspect(from)
		switch {
		case err != nil:
			found.unusable = append(found.unusable, unusableFile{from, err})
		case c.State.IsRehearsal():
			found.aside = append(found.aside, asideEnd{from, "It is from a rehearsal."})
		case f.isAbandoned(ctx, inspected{from, c}, all):
			found.aside = append(found.aside, asideEnd{from, "It is from an earlier restore that was not finished, and in which nothing else was changed."})
		default:
			found.ends = append(found.ends, f.endOf(inspected{from, c}))
		}
	}

	found.unusable = slices.DeleteFunc(found.unusable, func(u unusableFile) bool { return found.covers(u.file) })
	return found
}

// covers reports whether a file belongs to a history that was already found.
func (v survey) covers(from *file) bool {
	return slices.ContainsFunc(v.ends, func(e end) bool { return from.isIn(e.State) }) ||
		slices.ContainsFunc(v.aside, func(a asideEnd) bool { return a.Cluster == from.Cluster })
}

func (f *Flow) endOf(last inspected) end {
	inFile, _ := f.keysIn(last.file) // locate reports the error for each key
	found := checklist.Locate(last.State, last.Node, slices.Collect(maps.Values(inFile)))

	e := end{inspected: last, keys: map[slotKey]model.LostKey{}}
	for label := range last.State.Slots {
		for fp, k := range state.LostKeysOf(last.State, label, found) {
			e.keys[slotKey{label, fp}] = k
		}
	}
	return e
}

// isAbandoned reports whether a backup is from an attempt to restore one of the other files, and has nothing that this file lacks.
// Such an attempt continues the chain of the lost cluster, but has disabled its accounts and forgotten its nodes.
func (f *Flow) isAbandoned(ctx context.Context, last inspected, all []*file) bool {
	s := last.State
	if !s.Unfinished() {
		return false
	}

	after := s.Backup.After
	isOrigin := func(from *file) bool { return from.ID == after.Backup && from.Domain == last.Domain }
	origin := slices.IndexFunc(all, isOrigin)
	if origin < 0 || len(changesAfter(s, all[origin].Audit.Seq, true)) > 0 {
		return false
	}

	for label := range s.Slots {
		lost, restored := after.Slots[label]
		if !restored || hasOtherKeys(s.Keys[label], lost) {
			return false
		}
	}

	// Only the backups of the attempt have the codes for the tokens that it has created.
	ofAttempt := slices.DeleteFunc(slices.Clone(all), func(from *file) bool { return from.Cluster != last.Cluster })
	return f.ownBackup(ctx, ofAttempt).file == nil
}

// hasOtherKeys reports whether the tokens of a slot have a key that the lost slot lacked.
func hasOtherKeys(tokens map[string]model.Inventory, lost model.LostSlot) bool {
	for _, token := range tokens {
		for fp := range token.List().Fingerprints() {
			if _, known := lost.Keys[fp]; !known {
				return true
			}
		}
	}
	return false
}

// dropEmpty sets the ends aside that have neither a key nor a change of their own. It takes one at a time, because two ends may
// share something that a third lacks.
func (v *survey) dropEmpty() {
	for i := len(v.ends) - 1; i >= 0 && len(v.ends) > 1; i-- {
		if h := v.describe(i); len(h.Keys)+len(h.Destroyed)+h.Changed == 0 {
			v.aside = append(v.aside, asideEnd{v.ends[i].file, "It has no key and no change that the others lack."})
			v.ends = slices.Delete(v.ends, i, i+1)
		}
	}
}

// A History is one of several that the backups of a cluster have.
type History struct {
	ID        string   `json:"id"`
	File      File     `json:"file"` // its last backup
	Nodes     []string `json:"nodes"`
	Keys      []string `json:"keys,omitempty"`      // those that no other history has, as "slot/label"
	Destroyed []string `json:"destroyed,omitempty"` // the keys that it has destroyed, and that another history still has
	Changed   int      `json:"changed"`             // the number of changes that no other history has
	Changes   []Change `json:"changes,omitempty"`   // the last of them, the oldest first
}

// A Change is an entry of the audit log.
type Change struct {
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Act    string    `json:"act"`
	Object string    `json:"object"`
}

const (
	shownChanges = 8
	shownKeys    = 10
	idLength     = 8
)

// KeyNames lists the first keys that only this history has.
func (h History) KeyNames() string { return text.Some(h.Keys, shownKeys) }

// DestroyedNames lists the first keys that only this history has destroyed.
func (h History) DestroyedNames() string { return text.Some(h.Destroyed, shownKeys) }

// Earlier returns the number of changes that Changes leaves out.
func (h History) Earlier() int { return h.Changed - len(h.Changes) }

// historyID names the history that ends with a file.
func (f *file) historyID() string { return f.Audit.Hash[:min(idLength, len(f.Audit.Hash))] }

// describe compares the end with the index i with all others.
func (v survey) describe(i int) History {
	e := v.ends[i]
	others := slices.Delete(slices.Clone(v.ends), i, i+1)
	h := History{ID: e.historyID(), File: e.view(), Nodes: slices.Sorted(maps.Keys(e.State.Nodes)), Keys: keysOnlyIn([]end{e}, others),
		Destroyed: keysDestroyedIn([]end{e}, others)}

	var fork uint64
	for _, other := range others {
		fork = max(fork, lastCommonEntry(e.State, other.State))
	}

	changes := changesAfter(e.State, fork, false)
	h.Changed = len(changes)
	for _, c := range changes[max(0, len(changes)-shownChanges):] {
		h.Changes = append(h.Changes, Change{Time: c.Time, By: c.Actor.String(), Act: c.Act, Object: c.Object})
	}
	return h
}

// keysOnlyIn names the keys of some ends that none of the others has, or has destroyed.
func keysOnlyIn(some, others []end) []string {
	return keyNames(some, func(id slotKey) bool {
		return !slices.ContainsFunc(others, func(other end) bool { return other.has(id) || other.hasDestroyed(id) })
	})
}

// keysDestroyedIn names the keys that one of some ends has destroyed, and one of the others has.
func keysDestroyedIn(some, others []end) []string {
	return keyNames(others, func(id slotKey) bool {
		return slices.ContainsFunc(some, func(e end) bool { return e.hasDestroyed(id) })
	})
}

func (e end) has(id slotKey) bool {
	_, found := e.keys[id]
	return found
}

func (e end) hasDestroyed(id slotKey) bool {
	_, destroyed := e.State.Destruction(id.slot, id.fingerprint)
	return destroyed
}

// keyNames returns "slot/label" for the keys of some ends that match, in order.
func keyNames(ends []end, matches func(slotKey) bool) []string {
	names := map[slotKey]string{}
	for _, e := range ends {
		for id, k := range e.keys {
			if matches(id) {
				names[id] = id.slot + "/" + keyName(k.Label, id.fingerprint)
			}
		}
	}
	return slices.Sorted(maps.Values(names))
}

// lastCommonEntry returns the number of the last audit entry that two states share, or 0.
func lastCommonEntry(a, b *state.State) uint64 {
	if a.Cluster.ID != b.Cluster.ID {
		return 0
	}
	for _, e := range slices.Backward(a.Audit) {
		if other, kept := b.EntryAt(e.Seq); kept && other.Hash == e.Hash {
			return e.Seq
		}
	}
	return 0
}

// warnings names the files that a restore of base leaves out.
func (v survey) warnings(base inspected) (list []string) {
	for _, a := range v.aside {
		list = append(list, fmt.Sprintf("The restore does not continue the history that ends with %s. %s", a.FileName(), a.why))
	}

	strangers := 0
	var asked []string // the recovery codes that a warning asks for
	for _, u := range v.unusable {
		switch {
		case u.Cluster.ID != base.Cluster.ID:
			strangers++
		case !errors.Is(u.why, errNoCode):
			list = append(list, fmt.Sprintf("%s is newer or of another history, but cannot be used: %v.", u.FileName(), u.why))
		case !slices.Contains(asked, u.Domain):
			asked = append(asked, u.Domain)
			list = append(list, fmt.Sprintf("%s is newer or of another history, and needs the recovery code with the check value %s. "+
				"Without it, later slots, keys and settings are lost.", u.FileName(), model.CheckValue(u.Domain)))
		}
	}

	if strangers > 0 {
		list = append(list, "Not used: "+text.Plural(strangers, "file")+" of another cluster.")
	}
	return list
}
