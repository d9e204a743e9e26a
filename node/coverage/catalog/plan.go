package catalog

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
)

// The restore plan has one file for the state, one for each key, and the people and cards that open them. The verdict, the restore
// and its checklist all follow it.

// A Needed is a backup that the restore plan names.
type Needed struct {
	File
	Keys  int  `json:"keys"`            // the number of keys for which it is the best one
	State bool `json:"state,omitempty"` // the cluster is restored from it, before any key

	Unchecked bool `json:"unchecked,omitempty"` // its node was removed, so nobody checks that it is still there
}

// Needed returns the files of the restore plan: that for the state, then the others, the newest first.
func (c Coverage) Needed() []Needed {
	counts := map[Needed]int{}
	for _, k := range c.Keys {
		if k.Backup.File != "" {
			counts[Needed{File: k.Backup}]++
		}
		if k.Unchecked.File != "" {
			counts[Needed{File: k.Unchecked, Unchecked: true}]++
		}
	}

	list := []Needed{}
	for f, n := range counts {
		f.Keys = n
		list = append(list, f)
	}

	slices.SortFunc(list, func(a, b Needed) int {
		return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.File.File, b.File.File), cmp.Compare(a.Target, b.Target), cmp.Compare(a.SHA256, b.SHA256))
	})

	if c.State.File == "" {
		return list
	}

	first := Needed{File: c.State, State: true}
	isState := func(n Needed) bool {
		return n.File.File == c.State.File && n.Local == c.State.Local && n.SHA256 == c.State.SHA256
	}
	if i := slices.IndexFunc(list, isState); i >= 0 {
		first.File = list[i].File
		first.Keys = list[i].Keys
		list = slices.Delete(list, i, i+1)
	}
	return slices.Insert(list, 0, first)
}

// A Device is an HSM without which the backups do not restore keys of a slot.
type Device struct {
	Slot  string `json:"slot"`
	Needs string `json:"needs"` // its kind, its wrapping key and who has the shares, for display
}

// neededDevices expects keys in the order of their slots.
func neededDevices(s *state.State, keys []Key) (list []Device) {
	for _, k := range keys {
		if k.WrappingKey != "" && (list == nil || list[len(list)-1].Slot != k.Slot) {
			list = append(list, Device{k.Slot, coverage.DeviceWith(s.Labeled(k.Slot).WrappingKey())})
		}
	}
	return list
}

// bestState returns the backup from which the cluster should be restored, and how well it has the guards. Of equally good ones
// it is the latest, so that its state lists the keys of all other files.
func bestState(s *state.State, guards string) (best File, status Status) {
	opens := Opens(s)
	index := uint64(0)
	status = Missing
	for node := range sortedEntries(s.Nodes) {
		for _, r := range s.Backup.Runs[node] {
			if r.Opens != opens {
				continue
			}
			newest := cmp.Or(r.Newest, model.NewestBackup{File: r.File, Created: r.Good}) // while a node is older
			is := rank(r.Guards == guards, r.Local)
			later := cmp.Or(cmp.Compare(newest.Index, index), newest.Created.Compare(best.Created)) > 0
			if better(status, is) != status || (is == status && later) {
				best = File{Node: node, Target: r.Target, File: newest.File, ID: newest.ID, Created: newest.Created, Local: r.Local}
				index = newest.Index
				status = is
			}
		}
	}

	return best, status
}

// cardObstacle returns why the remaining smart cards do not open the keys in backups, or "".
func cardObstacle(c model.BackupCards) string {
	n := c.Lacking()
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("the keys in backups need %s, and without those that were reported lost, %d would be missing", text.Plural(c.Need, "smart card"), n)
}

// domainObstacles names the slots whose keys are in a backup that counts, while the cards in use do not open their domain.
func domainObstacles(s *state.State, keys []Key) (list []string) {
	for label := range sortedEntries(s.Slots) {
		if !s.BackupNeeds(label).ReachesDomain() && slices.ContainsFunc(keys, func(k Key) bool { return k.Slot == label && k.Earlier }) {
			list = append(list, "the key domain of slot "+label+" needs cards that were replaced, until it is relocked")
		}
	}
	return list
}

// Latest describes a key that a cluster has or expects, for the time when that cluster is lost. from is the node whose backup has s.
func Latest(s *state.State, k Key, from string) model.LatestCopy {
	summary := summarize(s, k.Slot, k.Fingerprint)
	l := model.LatestCopy{ID: summary.id, Secret: summary.secret}
	if areExact(summary.label, summary.id) {
		l.Label = summary.label
		l.Certs = summary.latest.certs
	}
	for _, e := range summary.current {
		l.Editions += hex.EncodeToString(e[:])
	}

	if k.Restorable() {
		l.Backup = k.Backup.ID
	}

	if p := coverage.ProtectionOf(s, k.Slot, k.Fingerprint); p != nil && p.Protected {
		l.ProtectedSince = p.Since
		l.Born = p.Born
	}

	for node, inv := range sortedEntries(s.Keys[k.Slot]) {
		switch h, has := inv.List().Lookup(k.Fingerprint); {
		case !has:
		case slices.Contains(summary.current, editionOf(h)):
			l.Node = cmp.Or(l.Node, node)
		case node == from:
			l.Outdated = true
		}
	}

	return l
}

// IsLatest reports whether a backup has a key with the names and certificates that its lost cluster had last. then is the state in
// the backup. What is not known counts as the latest.
func IsLatest(l model.LatestCopy, m backup.Manifest, then *state.State, slot, fingerprint string) bool {
	e := editionOf(then.Keys[slot][m.Node].List().Get(fingerprint))
	editions, _ := hex.DecodeString(l.Editions)
	for current := range slices.Chunk(editions, len(e)) {
		if slices.Equal(current, e[:]) {
			return true
		}
	}
	return l.Backup == m.ID || len(editions) == 0 || e == edition{}
}

// SourceOf returns the best backup of one key, and whether a node can read it: it has stored the file itself, or has a destination
// with the same name on another machine. If failed drills have left the key none, it returns one to try, with DrillFailed set.
func SourceOf(s *state.State, slot, fingerprint, node string) (k Key, readable bool) {
	shared := func(target string, local bool) bool {
		return !local && slices.ContainsFunc(s.Backup.Runs[node], func(r model.BackupRun) bool { return r.Target == target && !r.Local })
	}

	all := newEvaluator(s, slot)
	all.needs.Unproved = false // a restore asks for the code and the cards
	if k = all.key(fingerprint); k.DrillFailed && k.Backup.File == "" {
		all.lastResort = true
		k = all.key(fingerprint)
	}

	k.DrillFailed = all.lastResort
	for _, reads := range []func(reportedBackup) bool{
		func(f reportedBackup) bool { return f.node == node },
		func(f reportedBackup) bool { return shared(f.Target, f.Local) },
	} {
		some := all
		some.carried = nil
		some.files = slices.DeleteFunc(slices.Clone(all.files), func(f reportedBackup) bool { return !reads(f) })
		if near := some.key(fingerprint); near.Backup.File != "" && near.Restorable() == k.Restorable() {
			near.DrillFailed = k.DrillFailed
			return near, true
		}
	}

	if b := LastKnown(s, k); k.Backup.File == "" && b.File != "" {
		k.Backup = b
		return k, b.Node == node || shared(b.Target, b.Local)
	}
	return k, false
}

// LastKnown returns a file that once had a key and no longer counts, or the zero File.
func LastKnown(s *state.State, k Key) File {
	v, _ := s.VanishedKey(k.Slot, k.Fingerprint)
	return cmp.Or(k.Unchecked, File{Node: v.Backup.Node, Target: v.Backup.Target, File: v.Backup.File, Local: v.Backup.Local})
}

// Gone returns the slots in which an earlier backup may have keys that the node no longer has. counts has the number of keys in the backup, by
// slot. The backup does not show which keys they are, so its count is compared with the number of keys that the node can still back up and
// that existed when the backup began.
func Gone(s *state.State, node string, m backup.Manifest, counts map[string]int) (slots []string) {
	began, known := timeOf(m.Audit, s)
	if !known {
		began = m.Created
	}

	for slot, n := range sortedEntries(counts) {
		for fp, h := range s.Keys[slot][node].List().All() {
			then, has := s.Keys[slot][m.Node].List().Lookup(fp)
			if _, ordered := s.Destruction(slot, fp); has && !then.Since.After(began) && h.Obstacle == "" && !ordered {
				n--
			}
		}
		if n > 0 {
			slots = append(slots, slot)
		}
	}

	return slots
}

// Names holds the labels and IDs of the keys in a slot.
type Names struct {
	labels map[string]bool // true if all keys with it may share it
	ids    map[string]bool
}

// NamesIn returns the names of the keys that nodes have in a slot, except those that are being destroyed. A name is free as soon as its key
// is renamed on one node, because a restore works there.
func NamesIn(s *state.State, slot string) Names {
	copies := map[string][]model.Held{} // by fingerprint: one of each kind, so they are few, however many nodes there are
	for _, inv := range s.Keys[slot] {
		for fp, h := range inv.List().All() {
			alike := func(other model.Held) bool {
				return other.ID == h.ID && other.Label == h.Label && other.Entry == h.Entry
			}
			if !slices.ContainsFunc(copies[fp], alike) {
				copies[fp] = append(copies[fp], h)
			}
		}
	}

	n := Names{map[string]bool{}, map[string]bool{}}
	for fp, list := range copies {
		if _, ordered := s.Destruction(slot, fp); ordered {
			continue
		}
		for _, h := range list {
			n.add(withLatestNames(h, list))
		}
	}
	return n
}

// withLatestNames returns a copy of a key with the label and ID that it has once it has followed the renames of other copies.
func withLatestNames(h model.Held, copies []model.Held) model.Held {
	id := h
	label := h
	for _, other := range copies {
		if other.ID != id.ID && entries.NamedLater(other, id, "ID") {
			id = other
		}
		if other.Label != label.Label && entries.NamedLater(other, label, "label") {
			label = other
		}
	}

	h.ID = id.ID
	h.Label = label.Label
	return h
}

// NamesInLost returns the names of the keys that a slot had on its tokens when its cluster was lost.
func NamesInLost(s *state.State, lost model.LostSlot) Names {
	n := Names{map[string]bool{}, map[string]bool{}}
	for fp, k := range lost.Keys {
		if _, vanished := s.VanishedKey(lost.Label, fp); vanished || k.Dismissed {
			continue
		}
		h := model.Held{Class: model.PrivateKey, Label: k.Label, ID: k.Latest.ID}
		if k.Latest.Secret {
			h.Class = model.SecretKey
		}
		n.add(h)
	}
	return n
}

func (n Names) add(h model.Held) {
	shareable, used := n.labels[h.Label]
	n.labels[h.Label] = h.MayShareLabel() && (shareable || !used)
	n.ids[h.ID] = true
}

// Other reports whether another key has the ID of an absent one, or a label that they may not share, so that a restore would refuse it.
func (n Names) Other(h model.Held) bool {
	shareable, used := n.labels[h.Label]
	return (h.Label != "" && used && !(shareable && h.MayShareLabel())) || (h.ID != "" && n.ids[h.ID])
}
