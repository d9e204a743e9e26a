// Package backups creates the backups of a node, and stores them in directories, S3-compatible stores and SFTP servers.
package backups

import (
	"context"
	"crypto"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/slots"
)

// Backups creates this node's backups: by schedule, after changes, and on request. It needs no secret and no other node.
type Backups struct {
	h       *acts.Host
	deps    Deps
	targets atomic.Pointer[[]*target] // replaced under mu, never changed

	making       sync.Mutex    // one backup at a time
	created      time.Time     // when the last backup was created; guarded by making
	closing      chan struct{} // closed when the node stops, so that it does not wait for a hung disk
	codes        pendingCodes
	cardRequests card.Desk
	tried        triedKeys

	catalog localCatalog
	opened  map[string]time.Time // see hurryIfOpened

	mu        sync.Mutex    // guards the state of the targets: see target
	reporting sync.Mutex    // held during a report, so that an earlier report never overtakes a later one
	wake      chan struct{} // a task of Watch has ended

	foreign map[string]ForeignRecord // by destination; guarded by mu

	noRelay atomic.Bool // see relayed
	refused time.Time   // see setRefused; guarded by mu
}

// Deps holds the dependencies of Backups on the rest of the node.
type Deps struct {
	Dir          string              // the node's data directory
	Version      string              // the version of the program
	Destinations []DestinationConfig // none: the directory "backups" in Dir
	Added        []Added
	Quiet        time.Duration // see catalog.Pace
	Slots        Slots
	Audit        AuditArchive // may be nil

	Signer       func() (crypto.Signer, error)              // the node's identity key
	Certificates func() (identity, owner []byte, err error) // for that key, DER
	Admin        func() (*hsm.Token, error)                 // where backup keys are created
	AdminSecrets func() (AdminSecrets, error)               // the caller clears them
	Reattest     func(module string)                        // makes the module's seats report a change to the cluster

	// For ReadLost, which does nothing without a Ledger.
	Ledger  Ledger
	CatchUp func(context.Context) bool                             // reports whether the state is current
	StateIn func(*backup.File, *backup.Code) (*state.State, error) // verifies a backup
}

// Slots are the slots of this node.
type Slots interface {
	Token(slot string) (*hsm.Token, error) // of an open slot
	Secrets() ([]slots.Secret, error)      // codes and more; the caller clears them
}

const (
	createAct    = "backup.create"
	storeTimeout = time.Hour        // for one target to store a backup
	busyTimeout  = 10 * time.Second // for the previous backup to finish
	busyPoll     = 50 * time.Millisecond
)

var errStopped = errs.Mark(errs.ErrUnavailable, "the node was stopped before the backup was stored")

// New returns the Backups of a node, with what it has stored about earlier ones. Automatic backups begin once Watch runs.
func New(h *acts.Host, deps Deps) *Backups {
	b := &Backups{h: h, deps: deps, closing: make(chan struct{}), wake: make(chan struct{}, 1)}
	known, err := store.Get[[]model.BackupRun](h.Store, store.Backups, store.Single)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		h.Log.Error("it is not known how the last backups went", "error", err)
	}
	if len(known) > 0 { // the previous process may have created a backup in this second
		b.created = h.Now().Truncate(time.Second)
	}
	if err := b.catalog.load(h); err != nil {
		h.Log.Error("it is not known what the stored backups contain; they are read again", "error", err)
	}

	b.loadForeign()
	targets := b.newTargets(deps.Destinations, deps.Added)
	for _, t := range targets {
		if i := slices.IndexFunc(known, func(r model.BackupRun) bool { return r.Target == t.Name }); i >= 0 {
			t.run = known[i]
		}
	}
	b.targets.Store(&targets)
	return b
}

// Run creates a backup and stores it at each target. The error names each that failed.
func (b *Backups) Run(ctx context.Context, caller callers.Caller) (backup.Manifest, error) {
	return b.run(ctx, caller, b.active(), false, func(*target) {})
}

// run creates a backup and stores it at some targets. It calls done for each target as soon as the attempt there has ended.
func (b *Backups) run(ctx context.Context, caller callers.Caller, targets []*target, automatic bool, done func(*target)) (backup.Manifest, error) {
	var names []string
	for _, t := range targets {
		names = append(names, t.Name)
	}

	detail := "stored in " + strings.Join(names, ", ")
	if automatic {
		detail += ", after a change"
	}

	created := false
	made, err := b.create(ctx, caller, detail, func(made newBackup) error {
		created = true
		made.record.Automatic = automatic
		return b.store(ctx, made, targets, done)
	})
	if made.file != nil {
		made.file.Close()
	}

	if !created {
		for _, t := range targets {
			if !acts.IsRefusal(err) {
				b.recordResult(t, catalog.Record{}, err)
			}
			done(t)
		}
		b.report(ctx)
	}

	return made.Manifest, err
}

// store stores a backup at the targets concurrently, so that none waits for one that hangs.
func (b *Backups) store(ctx context.Context, made newBackup, targets []*target, done func(*target)) error {
	errs := make([]error, len(targets))
	var all sync.WaitGroup
	for i, t := range targets {
		all.Go(func() {
			defer done(t)
			errs[i] = b.storeAt(ctx, t, made)
			b.report(ctx)
		})
	}
	all.Wait()
	return notStored(targets, errs)
}

// storeAt stores a backup at a target, records it, and deletes the backups there that it has made unnecessary.
func (b *Backups) storeAt(ctx context.Context, t *target, made newBackup) error {
	r := made.record
	err := b.checkRoom(t, r.Size)
	if err == nil {
		err = t.put(made.file, r.Size, made.Manifest, b.closing)
	}
	if err != nil {
		b.recordResult(t, r, err)
		return err
	}

	r.Target = t.Name
	r.Read = b.h.Now()
	r.Local = true                          // until the survey has found out where the destination is
	if b.record(t, r) && b.survey(ctx, t) { // nothing is deleted in favor of a backup that is no longer there
		b.prune(t)
	}

	b.recordResult(t, r, nil)
	b.storeAudit(ctx, t)
	return nil
}

// put stores a backup, and gives up on a disk that does not answer. A hung write keeps t.busy locked, so that no more writes pile up.
func (t *target) put(f *os.File, size int64, m backup.Manifest, closing <-chan struct{}) error {
	for waited := time.Duration(0); !t.busy.TryLock(); waited += busyPoll { // an automatic backup may be in progress
		if waited >= busyTimeout {
			return fmt.Errorf("%s still does not answer since the backup before, or is slow: try again, or check the disk or the network", t)
		}
		select {
		case <-time.After(busyPoll):
		case <-closing:
			return errStopped
		}
	}

	file, err := reopen(f) // a second descriptor, because the caller closes f while a hung write may continue
	if err != nil {
		t.busy.Unlock()
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel() // has no effect on a file system
	done := make(chan error, 1)
	go func() {
		defer t.busy.Unlock()
		defer file.Close()
		done <- t.Put(ctx, file, size, m)
	}()

	select {
	case err := <-done:
		return err
	case <-closing:
		return errStopped
	case <-ctx.Done():
		return fmt.Errorf("%s does not answer: check the disk or the network", t)
	}
}

// recordResult records the result of a backup at a target.
func (b *Backups) recordResult(t *target, stored catalog.Record, err error) {
	b.updateRun(t, func(r *model.BackupRun) {
		r.Time = b.h.Now().UTC().Truncate(time.Second)
		r.Error = ""
		switch {
		case err != nil:
			r.Error = acts.Line(err.Error())
		case stored.Opens == "":
			r.Error = "the backup was stored but cannot be restored, because the cluster has a new owner: enter the recovery code again"
		default:
			r.Good, r.File, r.Before, r.Size = r.Time, stored.File, r.Size, stored.Size
		}
	})
}

// updateRun changes and stores the run of a target.
func (b *Backups) updateRun(t *target, change func(*model.BackupRun)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := t.run
	change(&t.run)
	if t.run != before {
		b.storeRuns()
	}
}

// storeRuns stores the runs of all targets. The caller holds b.mu.
func (b *Backups) storeRuns() {
	var runs []model.BackupRun
	for _, t := range b.all() {
		runs = append(runs, t.run)
	}
	if err := b.h.Store.Put(store.Backups, store.Single, runs); err != nil {
		b.h.Log.Error("it is not stored how the backup went", "error", err)
	}
}

// Download creates a backup for a user to download. It does not count as stored, because its location is unknown. The caller
// closes the file.
func (b *Backups) Download(ctx context.Context, caller callers.Caller) (backup.Manifest, *os.File, error) {
	made, err := b.create(ctx, caller, "to be downloaded", func(newBackup) error { return nil })
	return made.Manifest, made.file, err
}
