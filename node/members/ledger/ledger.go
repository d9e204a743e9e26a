// Package ledger keeps a node's own copy of the records of exports, and gives the cluster those that it has lost.
package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
)

const (
	pause      = time.Second // between two comparisons, however often the state changes
	retryPause = 10 * time.Second
)

// A Ledger holds the records of exports that one node has seen, in any history.
type Ledger struct {
	h       *acts.Host
	catchUp func(context.Context) bool
	learned chan struct{}
	leaving atomic.Bool // GiveUp was called, and the node has the state that it gives up until it restarts

	mu      sync.Mutex
	entries map[entryID]entry // nil until they are read from the store
}

type entry struct {
	Cluster  string         `json:"cluster"` // its ID
	Record   model.Exported `json:"record"`
	Isolated bool           `json:"isolated,omitempty"` // its slot was isolated at some time
}

type entryID struct{ cluster, key, recipient string }

func (e entry) id() entryID { return entryID{e.Cluster, e.Record.Key, e.Record.Fingerprint} }

// New returns the ledger of a node. catchUp waits until the node's state is current, and reports whether it is.
func New(h *acts.Host, catchUp func(context.Context) bool) *Ledger {
	return &Ledger{h: h, catchUp: catchUp, learned: make(chan struct{}, 1)}
}

// Learn stores the records of a history that ends with the state last, and that the cluster has lost. Run or Merge passes them on.
func (l *Ledger) Learn(last *state.State) error {
	return l.keep(entriesOf(last, histories.Exported(last)))
}

// entriesOf returns the entries for some records of s.
func entriesOf(s *state.State, records []model.Exported) (list []entry) {
	if s.IsRehearsal() { // its restore has doubted exports of which the real cluster knows the result
		return nil
	}
	for _, e := range records {
		list = append(list, entry{Cluster: s.Cluster.ID, Record: e, Isolated: histories.Isolates(s, e.Slot)})
	}
	return list
}

// follow stores the records of the cluster's own state.
func (l *Ledger) follow(s *state.State) error {
	return l.keep(entriesOf(s, slices.Collect(maps.Values(s.Exported))))
}

// keep stores the entries that add something to the ledger.
func (l *Ledger) keep(list []entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.load(); err != nil {
		return err
	}

	changed := map[entryID]entry{}
	for _, e := range list {
		old := l.entries[e.id()]
		switch {
		case e.Record.Outweighs(old.Record):
			changed[e.id()] = e
		case e.Isolated && !old.Isolated && e.Record.Slot == old.Record.Slot:
			old.Isolated = true
			changed[e.id()] = old
		}
	}
	if len(changed) == 0 {
		return nil
	}

	if err := l.h.Store.Update(store.Exported, func(b *bbolt.Bucket) error { return putAll(b, changed) }); err != nil {
		return fmt.Errorf("storing the records of exports: %w", err)
	}
	maps.Copy(l.entries, changed)
	retry.Wake(l.learned)
	return nil
}

func putAll(b *bbolt.Bucket, entries map[entryID]entry) error {
	for _, e := range entries {
		value, err := json.Marshal(e)
		if err != nil {
			return err
		}
		if err := b.Put([]byte(e.Cluster+" "+e.Record.Name()), value); err != nil {
			return err
		}
	}
	return nil
}

// load reads the entries, unless that was done. The caller holds l.mu.
func (l *Ledger) load() error {
	if l.entries != nil {
		return nil
	}

	stored, err := store.All[entry](l.h.Store, store.Exported)
	if err != nil {
		return fmt.Errorf("reading the records of exports: %w", err)
	}

	l.entries = map[entryID]entry{}
	for _, e := range stored {
		l.entries[e.id()] = e
	}
	return nil
}

// missingIn returns the records that s lacks and can take, by slot.
func (l *Ledger) missingIn(s *state.State) (map[string][]model.Exported, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.load(); err != nil {
		return nil, err
	}

	missing := map[string][]model.Exported{}
	for _, e := range l.entries {
		if e.Cluster != s.Cluster.ID || !state.ExportAdds(e.Record, s) {
			continue
		}
		if record, ok := histories.Placed(s, e.Record, e.Isolated); ok {
			missing[record.Slot] = append(missing[record.Slot], record)
		}
	}
	return missing, nil
}

// Merge gives the cluster the records that it lacks. During an upgrade they wait, because older nodes would refuse them.
func (l *Ledger) Merge(ctx context.Context) error {
	s := l.h.State()
	if s.Protocol() < histories.Protocol || s.IsRehearsal() {
		return nil
	}

	missing, err := l.missingIn(s)
	if err != nil {
		return err
	}

	for _, slot := range slices.Sorted(maps.Keys(missing)) {
		for part := range slices.Chunk(missing[slot], model.MaxAdopted) {
			if err := l.h.Apply(ctx, &commands.AdoptExported{Slot: slot, Exported: part}, l.h.Self()); err != nil {
				return fmt.Errorf("giving the cluster the records of exports from slot %q: %w", slot, err)
			}
		}
	}
	return nil
}

// Run keeps the ledger and the cluster in agreement, until ctx ends.
func (l *Ledger) Run(ctx context.Context) {
	for {
		s, changed := l.h.Cluster.Watch()
		err := l.compare(ctx, s)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errBehind):
			retry.Sleep(ctx, pause)
			continue
		case err != nil:
			l.h.Log.Warn("the cluster may lack records of exports that this node has", "error", err)
			retry.Sleep(ctx, retryPause)
			continue
		}

		select {
		case <-changed:
		case <-l.learned:
		case <-ctx.Done():
			return
		}
		retry.Sleep(ctx, pause)
	}
}

// compare does what is due in the state s.
func (l *Ledger) compare(ctx context.Context, s *state.State) error {
	if err := l.follow(s); err != nil {
		return err
	}
	if l.leaving.Load() || l.h.Member() != nil {
		return nil
	}

	if err := l.reportReturns(ctx); err != nil {
		return err
	}

	missing, err := l.missingIn(s)
	if err != nil || len(missing) == 0 {
		return err
	}
	if !l.catchUp(ctx) { // after a start, the state lacks records only because the node is behind
		return errBehind
	}
	return l.Merge(ctx)
}
