package restoreflow

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// This file finds the backup for each key. The plan and the steps use the same search.

type slotKey struct{ slot, fingerprint string }

// A source says where a key of the lost cluster comes from.
type source struct {
	model.FoundKey
	file     *file // nil if no file that could be opened has it
	outdated bool  // that file has earlier names or certificates
	closed   *file // the newest file with keys of its slot that could not be opened
	why      error // why closed could not be opened
}

func (k source) name() string { return keyName(k.Label, k.Fingerprint) }

func keyName(label, fingerprint string) string { return cmp.Or(label, acts.Short(fingerprint)) }

// wanted returns what locate needs to know of a key.
func (id slotKey) wanted(k model.LostKey) model.FoundKey {
	return model.FoundKey{Slot: id.slot, Fingerprint: id.fingerprint, Label: k.Label, Stored: k.Stored, Latest: k.Latest}
}

func (f *file) hasSlot(label string) bool {
	return slices.ContainsFunc(f.Parts, func(p backup.Part) bool { return p.Kind == backup.KindKeys && p.Slot == label })
}

// keysIn returns the keys in a file, which it reads only once.
func (f *Flow) keysIn(from *file) (map[slotKey]model.FoundKey, error) {
	from.mu.Lock()
	defer from.mu.Unlock()
	if from.keys == nil && (from.err == nil || errors.Is(from.err, errNoCode)) {
		from.err = f.read(from, func(b *backup.File, code *backup.Code) error {
			list, err := restore.KeysIn(b, code)
			from.keys = map[slotKey]model.FoundKey{}
			for _, k := range list {
				from.keys[slotKey{k.Slot, k.Fingerprint}] = k
			}
			return err
		})
	}
	return from.keys, from.err
}

// compareKey reports whether a file has a key exactly as the lost cluster had it, and whether it restores it like that, if need be by
// renaming it.
func (f *Flow) compareKey(from *file, k model.FoundKey) (exact, restores bool) {
	from.mu.Lock()
	defer from.mu.Unlock()
	if from.then == nil {
		c, err := f.inspect(from)
		if err != nil { // the import checks this again, and reports the error
			return true, true
		}
		from.then = &state.State{Keys: c.State.Keys}
	}
	return catalog.IsLatest(k.Latest, from.Manifest, from.then, k.Slot, k.Fingerprint),
		catalog.RestoresLatest(k.Latest, from.Manifest, from.then, k.Slot, k.Fingerprint)
}

// locate finds the first file that has a key as the lost cluster had it. Otherwise it prefers one that has only earlier names.
func (f *Flow) locate(k model.FoundKey, list []*file) source {
	found := source{FoundKey: k}
	for _, from := range list {
		if !from.hasSlot(k.Slot) {
			continue
		}

		keys, err := f.keysIn(from)
		if err != nil && found.closed == nil {
			found.closed = from
			found.why = err
		}
		if _, has := keys[slotKey{k.Slot, k.Fingerprint}]; err != nil || !has {
			continue
		}

		switch exact, restores := f.compareKey(from, k); {
		case exact:
			return source{FoundKey: k, file: from}
		case found.file == nil || (found.outdated && restores):
			found.file = from
			found.outdated = !restores
		}
	}

	return found
}

// ofCluster returns the files of one cluster.
func ofCluster(list []*file, id string) []*file {
	return slices.DeleteFunc(slices.Clone(list), func(f *file) bool { return f.Cluster.ID != id })
}

// effort is 1 for a file that needs smart cards which were lost or replaced, and otherwise 0. Such a file comes last, because a request
// for cards holds up the others.
func (f *file) effort(s *state.State) int {
	if f.Level != backup.LevelCards || s.BackupNeeds("").Opens(catalog.OpensOf(f.Manifest)) {
		return 0
	}
	return 1
}

// candidates returns the files of a cluster, the best first. Those of its own history come before those of others.
func candidates(list []*file, s *state.State) []*file {
	distance := func(f *file) int {
		if f.isIn(s) {
			return 0
		}
		return 1
	}

	list = ofCluster(list, s.Cluster.ID)
	slices.SortStableFunc(list, func(a, b *file) int { return cmp.Or(a.effort(s)-b.effort(s), distance(a)-distance(b)) })
	return list
}

// gap says why a key cannot be restored as it was, or returns "". bound means that it could not leave its HSM.
func (k source) gap(s *state.State, bound bool) string {
	_, escrowed := s.Escrow.Keys[k.Fingerprint]
	_, stored, _ := strings.Cut(k.Stored, "/")
	switch {
	case k.file != nil && !k.outdated:
		return ""
	case errors.Is(k.why, errNoCode):
		return "maybe in a file that needs the recovery code with the check value " + model.CheckValue(k.closed.Domain)
	case k.closed != nil:
		return fmt.Sprintf("maybe in %s, which cannot be opened: %v", k.closed.FileName(), k.why)
	case k.outdated && stored == k.file.FileName():
		return "only with earlier names or certificates, even in the last known backup"
	case k.outdated:
		return "only with earlier names or certificates in these files. Add " + cmp.Or(stored, "the newest backup of each node")
	case stored != "":
		return "not in these files. Add " + stored
	case escrowed:
		return "not in these files, but in escrow. Recover from there afterwards"
	case bound:
		return "not extractable, and not in these files. Add an earlier backup, or use the tools of the HSM"
	}

	return "not in these files. Add older backups, or those of other nodes"
}

// gaps collects the names of keys by what is wrong with them.
type gaps map[string][]string

func (g gaps) add(k source, why string) {
	if why != "" {
		g[why] = append(g[why], k.name())
	}
}

func (g gaps) sentences() (list []string) {
	for why, names := range g {
		slices.Sort(names)
		list = append(list, text.Some(names, 10)+": "+why+".")
	}
	slices.Sort(list)
	return list
}
