// Package backups creates the backups of a node, and stores them in directories, S3-compatible stores and SFTP servers.
package backups

import (
	"cmp"
	"context"
	"crypto"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/store"
	"github.com/keyferry/keyferry/syncpkg"
)

// Backups creates backups on this node: by schedule, and when somebody asks. It takes no secret and no other node.
type Backups struct {
	h       *acts.Host
	around  Around
	targets []*target

	making  sync.Mutex    // one backup at a time
	closing chan struct{} // closed when the node stops: it does not wait for a disk that hangs
	codes   newCodes
	desk    card.Desk
	tried   triedKeys

	mu   sync.Mutex
	runs []cluster.BackupRun // by target, as configured
}

// Around is what backups need of the rest of the node.
type Around struct {
	Dir     string // of the node's data
	Version string // of the program
	Targets []Target
	Slots   Slots
	Keys    Keys

	Signer       func() (crypto.Signer, error)              // the node's identity key
	Certificates func() (identity, owner []byte, err error) // that certify it, DER
	Admin        func() (*hsm.Token, error)                 // where backup keys are created
	AdminSecrets func() (AdminSecrets, error)               // the caller clears them
}

// Slots are the slots of this node.
type Slots interface {
	Token(slot string) (*hsm.Token, error) // of an open slot
	Secrets() ([]slots.Secret, error)      // codes and more; the caller clears them
}

// Keys address packages with keys to those who may open them.
type Keys interface {
	BindReceivers(ctx context.Context, token *hsm.Token, h syncpkg.Header, receivers []coverage.Receiver, content *syncpkg.Content) (*hsm.Export, error)
}

// A target is a Target while the node runs.
type target struct {
	Name string
	Place
	busy sync.Mutex // held while something is written there: a network disk may never answer
}

const (
	createAct  = "backup.create"
	lookEvery  = time.Minute // how often the schedule is looked at
	retryAfter = time.Hour   // after one that failed
	storeMost  = time.Hour   // for one target to take a backup
)

func New(h *acts.Host, around Around) *Backups {
	b := &Backups{h: h, around: around, closing: make(chan struct{})}
	known, err := store.Get[[]cluster.BackupRun](h.Store, store.Backups, store.Single)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		h.Log.Error("it is not known how the last backups went", "error", err)
	}
	for _, t := range around.Targets {
		place, err := t.place(h.Write)
		if err != nil { // the configuration was checked
			h.Log.Error("a place for backups cannot be used", "name", t.Name, "error", err)
			continue
		}
		b.targets = append(b.targets, &target{Name: t.Name, Place: place})
		run := cluster.BackupRun{Target: t.Name}
		if i := slices.IndexFunc(known, func(r cluster.BackupRun) bool { return r.Target == t.Name }); i >= 0 {
			run = known[i]
		}
		b.runs = append(b.runs, run)
	}
	return b
}

// Runs tells how the last backup went, at each place where this node stores them.
func (b *Backups) Runs() []cluster.BackupRun {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.runs)
}

// Watch creates backups by schedule, and tells the cluster how they went.
func (b *Backups) Watch(ctx context.Context) {
	context.AfterFunc(ctx, func() { close(b.closing) })
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		s, changed := b.h.Cluster.Watch()
		if b.Due(s, b.h.Now()) && b.h.Member() == nil {
			if _, err := b.Run(ctx, b.h.Self()); err != nil {
				b.h.Log.Error("the backup failed", "error", err)
			}
		}
		b.report(ctx)
		select {
		case <-changed:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// Due reports whether a scheduled backup is missing at some target. One that failed is tried again after a while.
func (b *Backups) Due(s *cluster.State, now time.Time) bool {
	if s.Backup.Code.Digest() == "" {
		return false
	}
	last := Scheduled(s.Backup.Plan, b.h.Name(), now)
	return slices.ContainsFunc(b.Runs(), func(r cluster.BackupRun) bool {
		return r.Good.Before(last) && (r.Time.Before(last) || now.Sub(r.Time) >= retryAfter || r.Time.After(now))
	})
}

// Scheduled is the last time before now at which a node was to create a backup. Each node has a minute of its own, so that not
// all write at once.
func Scheduled(plan cluster.BackupPlan, node string, now time.Time) time.Time {
	h := fnv.New32a()
	h.Write([]byte(node))
	first := time.Duration(plan.At)*time.Hour + time.Duration(h.Sum32()%60)*time.Minute
	every := Every(plan)
	since := now.Sub(time.Unix(0, 0)) - first
	return time.Unix(0, 0).Add(since.Truncate(every) + first).UTC()
}

// Every is the time between two backups.
func Every(plan cluster.BackupPlan) time.Duration {
	return time.Duration(cmp.Or(plan.Every, 24)) * time.Hour
}

// Run creates a backup and stores it at each target. The error is of the first that failed; Runs has them all.
func (b *Backups) Run(ctx context.Context, actor cluster.Actor) (backup.Manifest, error) {
	if len(b.targets) == 0 {
		return backup.Manifest{}, acts.Refuse("node %s has no place for backups: add a [[backup]] section with a name and a directory to its configuration, and restart it", b.h.Name())
	}
	var failed error
	m, f, err := b.create(ctx, actor, "stored in "+b.places(), func(m backup.Manifest, f *os.File, size int64) error {
		failed = b.store(ctx, m, f, size)
		return failed
	})
	if err != nil && failed == nil && !acts.IsRefusal(err) { // nothing was created
		for i := range b.targets {
			b.ended(i, m, 0, err)
		}
	}
	if f != nil {
		f.Close()
	}
	b.report(ctx)
	return m, err
}

// store stores a backup at all targets at the same time, so that none waits for one that hangs.
func (b *Backups) store(ctx context.Context, m backup.Manifest, f *os.File, size int64) error {
	errs := make([]error, len(b.targets))
	var all sync.WaitGroup
	for i, t := range b.targets {
		all.Go(func() {
			err := t.put(f, size, m, b.closing)
			b.ended(i, m, size, err)
			b.report(ctx)
			if err != nil {
				errs[i] = fmt.Errorf("the backup was not stored in %s: %w", t.Name, err)
			}
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}

func (b *Backups) places() string {
	names := ""
	for _, t := range b.targets {
		names += ", " + t.Name
	}
	return names[2:]
}

// put stores a backup, and gives up on a disk that does not answer. What hangs there keeps others from hanging as well.
func (t *target) put(f *os.File, size int64, m backup.Manifest, closing <-chan struct{}) error {
	if !t.busy.TryLock() {
		return fmt.Errorf("%s still does not answer since the backup before: check the disk or the network", t)
	}
	file, err := anotherHandle(f) // the caller closes its own
	if err != nil {
		t.busy.Unlock()
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), storeMost)
	defer cancel() // where that is of use: a file system knows of no context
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
		return errors.New("the node was stopped before the backup was stored")
	case <-ctx.Done():
		return fmt.Errorf("%s does not answer: check the disk or the network", t)
	}
}

// ended remembers how a backup went at a target.
func (b *Backups) ended(i int, m backup.Manifest, size int64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := &b.runs[i]
	r.Time, r.Error = b.h.Now().UTC().Truncate(time.Second), ""
	if err != nil {
		r.Error = acts.Line(err.Error())
	} else {
		r.Good, r.File, r.Before, r.Size = r.Time, m.FileName(), r.Size, size
		disk, local := b.targets[i].Place.(interface{ SameDisk(string) bool })
		r.Local = local && disk.SameDisk(b.around.Dir)
	}
	if err := b.h.Store.Put(store.Backups, store.Single, b.runs); err != nil {
		b.h.Log.Error("it is not stored how the backup went", "error", err)
	}
}

// protocolRuns is the first protocol in which nodes report their backups.
const protocolRuns = 3

// report tells the cluster, where it does not know.
func (b *Backups) report(ctx context.Context) {
	s, runs := b.h.State(), b.Runs()
	if _, member := s.Nodes[b.h.Name()]; !member || s.Protocol() < protocolRuns || !b.h.Cluster.Status().Quorum {
		return
	}
	if known := s.Backup.Runs[b.h.Name()]; len(runs) == len(known) && (len(runs) == 0 || reflect.DeepEqual(runs, known)) {
		return
	}
	if _, err := b.h.Cluster.Apply(ctx, &cluster.ReportBackups{Runs: runs}, b.h.Self()); err != nil {
		b.h.Log.Warn("the cluster does not know yet how the backup went", "error", err)
	}
}

// Download creates a backup for somebody to take away. The caller closes the file.
func (b *Backups) Download(ctx context.Context, actor cluster.Actor) (backup.Manifest, *os.File, error) {
	return b.create(ctx, actor, "to be downloaded", func(backup.Manifest, *os.File, int64) error { return nil })
}
