package issuing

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

// A FetchFailure says why this node keeps failing to get a watched list from its address.
type FetchFailure struct {
	Slot        string
	Issuer      string // its subject
	Fingerprint string
	Error       string
}

func targetOf(w model.WatchedCRL) fetchTarget {
	return fetchTarget{w.Slot, w.Issuer.Fingerprint, w.Address}
}

// FetchFailures returns the lists of a state that this node cannot fetch.
func (c CRLs) FetchFailures(s *state.State) (list []FetchFailure) {
	c.cacheMu.Lock()
	defer c.cacheMu.Unlock()
	for _, w := range s.WatchedCRLs() {
		if f := c.fetched[targetOf(w)]; f.failures >= failuresTold {
			list = append(list, FetchFailure{Slot: w.Slot, Issuer: w.Issuer.Subject, Fingerprint: w.Issuer.Fingerprint, Error: f.cause})
		}
	}
	return list
}

// FetchWatched keeps fetching the watched lists that have an address, until ctx ends.
func (c CRLs) FetchWatched(ctx context.Context) {
	var known map[fetchTarget]fetchState
	for ctx.Err() == nil {
		s, changed := c.h.Cluster.Watch()
		wait := fetchEvery
		next := map[fetchTarget]fetchState{}
		for _, w := range s.WatchedCRLs() {
			if w.Address == "" || c.h.IsRehearsal() {
				continue
			}

			f := known[targetOf(w)]
			if !time.Now().Before(f.next) {
				f = c.attempt(ctx, w, f)
			}
			next[targetOf(w)] = f
			wait = min(wait, time.Until(f.next))
		}

		known = next
		c.cacheMu.Lock()
		c.fetched = next
		c.cacheMu.Unlock()
		retry.SleepOr(ctx, wait, changed)
	}
}

// attempt fetches a list once, and says when to do so again.
func (c CRLs) attempt(ctx context.Context, w model.WatchedCRL, before fetchState) fetchState {
	defer c.h.Work.Begin("fetching a watched CRL").End()

	pause := fetchEvery
	if l := w.List; !l.NextUpdate.IsZero() {
		pause = min(pause, l.NextUpdate.Sub(l.ThisUpdate)/8)
	}

	err := c.fetchOne(ctx, w)
	s := c.h.State()
	now, _ := s.WatchedCRL(w.Slot, w.Issuer.Fingerprint)
	if err != nil || watchedStatus(s, now, c.h.Now()).Due {
		pause = min(pause, fetchAgain)
	}

	after := fetchState{next: time.Now().Add(max(pause, fetchAtMost))}
	if err != nil && ctx.Err() == nil && !errors.Is(err, model.NoLeader) { // a missing majority has its own alert
		c.h.Log.Warn("a watched CRL was not fetched", "slot", w.Slot, "address", w.Address, "error", err)
		after.failures = before.failures + 1
		after.cause = err.Error()
	}
	return after
}

func (c CRLs) fetchOne(ctx context.Context, w model.WatchedCRL) error {
	file, err := c.Fetch(ctx, w.Address, MaxCRLFile)
	if err != nil {
		return err
	}
	list, err := readOneCRL(file, c.h.Now())
	if err != nil {
		return err
	}
	return c.reportWatched(ctx, list, w)
}

// reportWatched verifies a list of an issuer that a slot watches, and gives it to the cluster if it says something new.
func (c CRLs) reportWatched(ctx context.Context, list *certs.CRL, w model.WatchedCRL) error {
	if err := checkCRLSignature(list, w.Issuer); err != nil {
		return err
	}

	s := c.h.State()
	kept, err := c.certificatesIn(s, w.Slot).extract(list, w.Issuer)
	if err != nil {
		return err
	}

	current, watched := s.WatchedCRL(w.Slot, w.Issuer.Fingerprint) // another node may have been quicker
	after, err := state.FollowingList(current.List, kept)
	if err != nil || !watched || reflect.DeepEqual(after, current.List) {
		return err
	}
	if err := c.h.Apply(ctx, &commands.ReportCRL{Slot: w.Slot, Issuer: w.Issuer.Fingerprint, List: kept}, c.h.Self()); err != nil {
		return fmt.Errorf("the cluster has not recorded the CRL: %w", err)
	}
	return nil
}
