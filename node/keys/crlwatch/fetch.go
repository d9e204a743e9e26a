package crlwatch

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/certs"
)

// Each node fetches the watched lists itself. So one that reaches the server is enough, and each knows whether it does.

const (
	fetchEvery   = time.Hour
	fetchAgain   = 5 * time.Minute // after a failure, and while the list is due
	fetchAtMost  = 5 * time.Second // the shortest pause
	failuresTold = 2               // in a row, so that the restart of a server raises no alert
)

// A fetchTarget is the address of a watched list.
type fetchTarget struct{ slot, issuer, address string }

// fetchState is what a node remembers of its attempts at one target.
type fetchState struct {
	next     time.Time
	failures int
	cause    string // of the last failure
}

// A Failure says why this node keeps failing to get a watched list from its address.
type Failure struct {
	Slot        string
	Issuer      string // its subject
	Fingerprint string
	Error       string
}

func targetOf(w model.WatchedCRL) fetchTarget {
	return fetchTarget{w.Slot, w.Issuer.Fingerprint, w.Address}
}

// Failures returns the lists of a state that this node cannot fetch.
func (x *Watcher) Failures(s *state.State) (list []Failure) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, w := range s.WatchedCRLs() {
		if f := x.fetched[targetOf(w)]; f.failures >= failuresTold {
			list = append(list, Failure{Slot: w.Slot, Issuer: w.Issuer.Subject, Fingerprint: w.Issuer.Fingerprint, Error: f.cause})
		}
	}
	return list
}

// Run keeps fetching the watched lists that have an address, until ctx ends.
func (x *Watcher) Run(ctx context.Context) {
	var known map[fetchTarget]fetchState
	for ctx.Err() == nil {
		s, changed := x.h.Cluster.Watch()
		wait := fetchEvery
		next := map[fetchTarget]fetchState{}
		for _, w := range s.WatchedCRLs() {
			if w.Address == "" || x.h.IsRehearsal() {
				continue
			}

			f := known[targetOf(w)]
			if !time.Now().Before(f.next) {
				f = x.attempt(ctx, w, f)
			}
			next[targetOf(w)] = f
			wait = min(wait, time.Until(f.next))
		}

		known = next
		x.mu.Lock()
		x.fetched = next
		x.mu.Unlock()
		retry.SleepOr(ctx, wait, changed)
	}
}

// attempt fetches a list once, and says when to do so again.
func (x *Watcher) attempt(ctx context.Context, w model.WatchedCRL, before fetchState) fetchState {
	defer x.h.Work.Begin("fetching a watched CRL").End()

	pause := fetchEvery
	if l := w.List; !l.NextUpdate.IsZero() {
		pause = min(pause, l.NextUpdate.Sub(l.ThisUpdate)/8)
	}

	err := x.fetchOne(ctx, w)
	s := x.h.State()
	now, _ := s.WatchedCRL(w.Slot, w.Issuer.Fingerprint)
	if err != nil || statusOf(s, now, x.h.Now()).Due {
		pause = min(pause, fetchAgain)
	}

	after := fetchState{next: time.Now().Add(max(pause, fetchAtMost))}
	if err != nil && ctx.Err() == nil && !errors.Is(err, model.NoLeader) { // a missing majority has its own alert
		x.h.Log.Warn("a watched CRL was not fetched", "slot", w.Slot, "address", w.Address, "error", err)
		after.failures = before.failures + 1
		after.cause = err.Error()
	}
	return after
}

func (x *Watcher) fetchOne(ctx context.Context, w model.WatchedCRL) error {
	file, err := x.fetch(ctx, w.Address, issuing.MaxCRLFile)
	if err != nil {
		return err
	}
	list, err := readOneCRL(file, x.h.Now())
	if err != nil {
		return err
	}
	return x.reportWatched(ctx, list, w)
}

// reportWatched verifies a list of an issuer that a slot watches, and gives it to the cluster if it says something new.
func (x *Watcher) reportWatched(ctx context.Context, list *certs.CRL, w model.WatchedCRL) error {
	if err := checkCRLSignature(list, w.Issuer); err != nil {
		return err
	}

	s := x.h.State()
	kept, err := x.certificatesIn(s, w.Slot).extract(list, w.Issuer)
	if err != nil {
		return err
	}

	current, watched := s.WatchedCRL(w.Slot, w.Issuer.Fingerprint) // another node may have been quicker
	after, err := state.FollowingList(current.List, kept)
	if err != nil || !watched || reflect.DeepEqual(after, current.List) {
		return err
	}
	if err := x.h.Apply(ctx, &commands.ReportCRL{Slot: w.Slot, Issuer: w.Issuer.Fingerprint, List: kept}, x.h.Self()); err != nil {
		return fmt.Errorf("the cluster has not recorded the CRL: %w", err)
	}
	return nil
}
