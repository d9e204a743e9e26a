package restoreflow

import (
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/spares"
)

// This file decides which steps share a request to smart cards, and which request comes first. The plan and the steps both use it.

// A cardUse is a step that needs a backup key which smart cards protect.
type cardUse struct {
	slot   string
	action Action // Relock, Join or Import
	lock   []byte
	from   *file    // for Import
	keys   []string // likewise: their fingerprints
}

// cardUses has the uses of each slot in their necessary order: relock, join, and then the imports.
type cardUses []cardUse

// domainUses returns the uses that bring a token into the key domain of a slot.
func domainUses(b model.Backup, slot model.Slot) (l cardUses) {
	d := slot.Domain
	if d.ID == "" {
		return nil
	}

	if d.Sealed.Cards && !d.Opens(b) {
		l = append(l, cardUse{slot: slot.Label, action: Relock, lock: d.Sealed.Lock})
	}
	if b.Cards.Need > 0 {
		l = append(l, cardUse{slot: slot.Label, action: Join, lock: b.Cards.Lock})
	}
	return l
}

// importUses returns the uses that import keys of a slot, in the order of files.
func importUses(label string, files []*file, keys map[*file][]string) (l cardUses) {
	for _, from := range files {
		if from.Level == backup.LevelCards && len(keys[from]) > 0 {
			l = append(l, cardUse{slot: label, action: Import, lock: from.Lock, from: from, keys: keys[from]})
		}
	}
	return l
}

func (u cardUse) is(s Step) bool { return u.slot == s.Slot && u.action == s.Action && u.from == s.from }

// rank orders the requests. Domains come before files, whose keys can then use the same request. Cards that may be lost come last, because
// a request holds up the others.
func (u cardUse) rank(b model.Backup, files []*file) int {
	switch {
	case u.action == Relock && stillHeld(u.lock, b):
		return 0
	case u.action == Join:
		return 1
	case u.action == Import:
		return 2 + slices.Index(files, u.from)
	}
	return 2 + len(files)
}

// stillHeld reports whether the cards that are in use suffice for an earlier lock.
func stillHeld(encoded []byte, b model.Backup) bool {
	lock, err := backups.ReadLock(encoded)
	if err != nil { // the step reports this
		return false
	}

	held := 0
	for _, share := range spares.Extend(lock, spares.Usable(b)).Shares {
		if slices.ContainsFunc(share.Holders, func(h hsm.Holder) bool { return b.Cards.InUse(h.Point) }) {
			held++
		}
	}
	return held >= lock.Need
}

// keyOf identifies the backup key of a lock. Locks of the same key differ in the spare cards that they list.
func keyOf(encoded []byte) string {
	lock, err := backups.ReadLock(encoded)
	if err != nil { // the step reports this
		return string(encoded)
	}
	return string(lock.Public)
}

// split separates the uses that one request for a lock serves: all of that backup key, except those whose slot first needs another key
// for its domain.
func (l cardUses) split(lock []byte) (served, rest cardUses) {
	key := keyOf(lock)
	blocked := map[string]bool{}
	for _, u := range l {
		if !blocked[u.slot] && keyOf(u.lock) == key {
			served = append(served, u)
			continue
		}

		rest = append(rest, u)
		if u.action != Import {
			blocked[u.slot] = true
		}
	}
	return served, rest
}

// requests returns the uses of each request, in the order in which the steps ask.
func (l cardUses) requests(b model.Backup, files []*file) (list []cardUses) {
	for len(l) > 0 {
		var possible, served cardUses
		for i, u := range l {
			if !slices.ContainsFunc(l[:i], func(before cardUse) bool { return before.slot == u.slot }) {
				possible = append(possible, u)
			}
		}

		first := slices.MinFunc(possible, func(x, y cardUse) int { return x.rank(b, files) - y.rank(b, files) })
		served, l = l.split(first.lock)
		list = append(list, served)
	}
	return list
}

// slots returns the labels of the slots that have a use with one of some actions.
func (l cardUses) slots(actions ...Action) (labels []string) {
	for _, u := range l {
		if slices.Contains(actions, u.action) && !slices.Contains(labels, u.slot) {
			labels = append(labels, u.slot)
		}
	}
	return labels
}

// files returns the files that the uses open.
func (l cardUses) files() (list []*file) {
	for _, u := range l {
		if u.from != nil && !slices.Contains(list, u.from) {
			list = append(list, u.from)
		}
	}
	return list
}
