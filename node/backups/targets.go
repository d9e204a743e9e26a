// This file keeps the list of the node's destinations ("targets") with their runtime state, and replaces it when the settings change.

package backups

import (
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// A target is a Destination with its settings and its runtime state.
type target struct {
	DestinationConfig
	Destination
	builtIn bool
	retired bool // the built-in destination after others were configured: it keeps its backups, and gets no more

	busy      sync.Mutex      // held while something is written there: a network disk may never answer
	surveying sync.Mutex      // held while its files are compared with the catalog
	listing   atomic.Bool     // see target.scan
	skipped   map[string]bool // files that surveys do not read again
	listed    []string        // the sorted names of the files at the last survey
	points    pointCache
	audit     auditCopies

	run           model.BackupRun // guarded by Backups.mu, as is the rest
	pace          catalog.Pace
	storing       bool      // Watch has started a backup to this target, which has not ended
	surveyRunning bool      // Watch has started a survey of this target, which has not ended
	requested     bool      // see Save
	unseen        bool      // the records under its name may be of another place, until a survey has ended
	surveyed      time.Time // when the last survey ended
}

// all returns the current targets. The caller must not change the list.
func (b *Backups) all() []*target { return *b.targets.Load() }

// active returns the targets that get new backups.
func (b *Backups) active() []*target {
	return slices.DeleteFunc(slices.Clone(b.all()), func(t *target) bool { return t.retired })
}

// newTargets returns the targets for these settings, with the built-in one where it is needed. Only a rehearsal has none.
func (b *Backups) newTargets(settings []DestinationConfig, added []Added) (list []*target) {
	if b.h.IsRehearsal() { // it creates no backups, and the destinations are those of the real cluster
		return nil
	}

	for _, t := range settings {
		dest, err := t.destination(b.h.Write)
		if err != nil { // the configuration was checked
			b.h.Log.Error("a destination for backups cannot be used", "name", t.Name, "error", err)
			continue
		}
		list = append(list, &target{DestinationConfig: t, Destination: dest})
	}

	list = b.withBuiltIn(append(list, b.addedTargets(added, settings)...), len(list) > 0)
	for _, t := range list {
		_, directory := t.directory()
		t.run = model.BackupRun{Target: t.Name, Local: directory || t.onLoopback()}
		t.pace.Quiet = b.deps.Quiet
		t.skipped = map[string]bool{}
		t.audit = auditCopies{busy: make(chan struct{}, 1), read: map[string]auditCopy{}}
	}
	return list
}

// withBuiltIn adds the built-in destination to list. Once that is retired, it stays as long as it has files: one of them may be the
// only backup of a key. Only the configuration file retires it, so that a mistake in a browser cannot stop all backups.
func (b *Backups) withBuiltIn(list []*target, retired bool) []*target {
	path := b.builtInPath()
	if slices.ContainsFunc(list, func(t *target) bool { return t.Name == builtIn || t.Directory == path }) {
		return list
	}
	if retired {
		if files, _ := os.ReadDir(path); len(files) == 0 {
			return list
		}
	} else if err := os.MkdirAll(path, 0o700); err != nil {
		b.h.Log.Error("the directory for backups cannot be created", "error", err)
	}
	return append(list, &target{DestinationConfig: DestinationConfig{Name: builtIn, Directory: path},
		Destination: inDirectory{Directory{Path: path, Write: b.h.Write}},
		builtIn:     true, retired: retired})
}

// SetDestinations replaces the destinations. A backup that is being stored continues. A destination at a new place has no
// history, even under an old name, and its backups count only after they were found there.
func (b *Backups) SetDestinations(settings []DestinationConfig, added []Added) {
	list := b.newTargets(settings, added)
	b.mu.Lock()
	defer b.mu.Unlock()

	before := b.all()
	for i, t := range list {
		switch j := slices.IndexFunc(before, func(o *target) bool { return o.Name == t.Name && o.String() == t.String() }); {
		case j < 0:
			t.unseen = true
		case before[j].DestinationConfig == t.DestinationConfig && before[j].retired == t.retired && before[j].builtIn == t.builtIn &&
			before[j].obstacle() == t.obstacle():
			list[i] = before[j]
		default: // the same place with other settings, such as credentials, which may be the remedy for a failure
			t.run = before[j].run
			t.unseen = before[j].unseen
			t.requested = t.run.Error != ""
		}
	}

	if !slices.Equal(list, before) {
		b.targets.Store(&list)
		b.storeRuns()
		b.wakeUp()
	}
}

// record adds a stored backup to the catalog. It reports false for a target that was replaced meanwhile: its name may now be that of
// another place.
func (b *Backups) record(t *target, r catalog.Record) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	current := slices.Contains(b.all(), t)
	if current {
		b.catalog.put(r)
	}
	return current
}
