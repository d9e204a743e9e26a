// This file looks for backups that another cluster with the same ID has stored in a destination. The rules are in foreign_rules.go.

package backups

import (
	"context"
	"crypto/x509"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// foreignKey is the record in store.Backups that has a ForeignRecord for each destination.
const foreignKey = "strangers"

func (b *Backups) loadForeign() {
	records, err := store.Get[map[string]ForeignRecord](b.h.Store, store.Backups, foreignKey)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		b.h.Log.Error("it is not known which backups in the destinations are of another cluster", "error", err)
	}
	b.foreign = map[string]ForeignRecord{}
	maps.Copy(b.foreign, records)
}

// ForeignBackups returns the backups of another cluster with the same ID, by the name of their destination.
func (b *Backups) ForeignBackups() map[string][]ForeignBackup {
	s := b.h.State()
	majority := b.h.Cluster.Status().Quorum
	b.mu.Lock()
	defer b.mu.Unlock()

	found := map[string][]ForeignBackup{}
	for _, t := range b.all() {
		r := b.foreign[t.Name]
		if list := r.Current(s, majority, b.h.Now()); len(list) > 0 && r.Address == t.Address() {
			found[t.Name] = list
		}
	}
	return found
}

// findForeign updates the record of a target from its listing. The caller holds t.surveying.
func (b *Backups) findForeign(ctx context.Context, t *target, files []File) {
	s := b.h.State()
	b.mu.Lock()
	before := b.foreign[t.Name]
	b.mu.Unlock()
	if s.IsRehearsal() || before.Ahead(s) {
		return
	}

	unexplained := b.unexplained(s, t, files)
	r := before.For(s, t.Address(), namesOf(unexplained))
	listed := namesOf(files)
	r.Found = slices.DeleteFunc(slices.Clone(r.Found), func(f ForeignBackup) bool {
		return !slices.Contains(listed, f.Name) || !IsForeign(s, f.Point)
	})

	unknown := slices.DeleteFunc(unexplained, func(f File) bool { return r.Knows(f.Name) })
	for _, file := range b.mayBeForeign(s, t, unknown) {
		p, read := b.pointOf(ctx, s, t, file)
		if !read {
			listed = slices.DeleteFunc(listed, func(name string) bool { return name == file.Name }) // so that the next survey tries again
		} else if p.ID != "" && IsForeign(s, p) {
			b.h.Log.Warn("a destination has a backup with the ID of this cluster that no member has created", "file", p.File, "node", p.Node)
			r.Found = append(r.Found, ForeignBackup{Name: file.Name, Point: p, Found: b.h.Now().UTC()})
		}
	}

	t.listed = slices.Sorted(slices.Values(listed))
	if reflect.DeepEqual(r, before) {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.foreign[t.Name] = r
	if err := b.h.Store.Put(store.Backups, foreignKey, b.foreign); err != nil {
		b.h.Log.Error("it is not stored which backups in a destination are of another cluster", "destination", t.Name, "error", err)
	}
}

// unexplained returns the files of the cluster that are not known to be part of its history. In a directory, their manifests show that.
// The listing of a server has only names.
func (b *Backups) unexplained(s *state.State, t *target, files []File) []File {
	files = slices.Clone(files)
	if _, near := t.directory(); near {
		return slices.DeleteFunc(files, func(f File) bool {
			m := f.Manifest
			return f.Err == nil && (m.Cluster.ID != s.Cluster.ID || s.Includes(m.Cluster.Generation, m.Audit.Seq, m.Audit.Hash))
		})
	}

	records := b.catalog.get().At(t.Name)
	return slices.DeleteFunc(files, func(f File) bool {
		return nodeInName(s, f.Name) == "" || slices.ContainsFunc(records, func(r catalog.Record) bool { return r.File == f.Name })
	})
}

// mayBeForeign chooses the files that are worth reading. From a server, those are the last file of each node name, and the files that
// have come since the previous listing. Another member that stores its backups there reads the files with its name.
func (b *Backups) mayBeForeign(s *state.State, t *target, files []File) []File {
	if _, near := t.directory(); near {
		return slices.DeleteFunc(files, func(f File) bool {
			signer, err := x509.ParseCertificate(f.Manifest.Identity)
			return f.Err != nil || err != nil || !IsForeign(s, catalog.PointOf(f.Manifest, model.KeyHash(signer)))
		})
	}

	last := map[string]string{}
	for _, f := range files {
		node := nodeInName(s, f.Name)
		last[node] = max(last[node], f.Name)
	}

	return slices.DeleteFunc(files, func(f File) bool {
		node := nodeInName(s, f.Name)
		_, member := s.Nodes[node]
		storesHere := slices.ContainsFunc(s.Backup.Runs[node], func(r model.BackupRun) bool { return r.Address == t.Address() })
		if member && storesHere && node != b.h.Name() {
			return true
		}

		_, seen := slices.BinarySearch(t.listed, f.Name)
		return f.Name != last[node] && (seen || len(t.listed) == 0)
	})
}

// nodeInName returns the node in the name of a backup of the cluster, or "" if the file has another name.
func nodeInName(s *state.State, file string) string {
	rest, ours := strings.CutPrefix(file, strings.TrimSuffix(backup.FilePrefix(s.Cluster.Name, ""), "-"))
	end := strings.LastIndex(rest, "-")
	if !ours || end < 0 {
		return ""
	}
	return rest[:end]
}

func namesOf(files []File) (names []string) {
	for _, f := range files {
		names = append(names, f.Name)
	}
	return names
}
