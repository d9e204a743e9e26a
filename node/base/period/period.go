// Package period decides on one node when the period of a client is over, without the other nodes and without trusting its clock alone.
//
// A period is over when the clock shows its end, or when the node has measured its length, whichever comes first. So a clock that is behind
// or set back extends nothing, and one that is ahead ends the period early. What was measured is stored, because a restart must not begin
// the period again.
package period

import (
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// saveEvery bounds the time that a crash can take from the measurement. The clock still counts that time, unless it is set back.
const saveEvery = 10 * time.Second

// A Record says how much of a period has passed on this node.
type Record struct {
	Began    time.Time     `json:"began"`    // by the leader's clock; it identifies the period
	Measured time.Duration `json:"measured"` // while the daemon ran
	Assumed  time.Duration `json:"assumed"`  // by the clock: before the node learned of the period, and between its runs
	At       time.Time     `json:"at"`       // the clock when it was stored
}

// A Store keeps the last Record of each client.
type Store interface {
	Period(client string) (Record, error) // zero if there is none
	PutPeriod(client string, r Record) error
}

// Timers has a timer for each client that is in a period. Its methods take such a client, and the node's clock.
type Timers struct {
	Store Store

	mu      sync.Mutex
	running map[id]*timer
}

type id struct {
	client string
	period uint64
}

type timer struct {
	Record
	since time.Time // monotonic: when Measured was last brought up to date

	saved     time.Time // monotonic
	savedOver bool
}

func idOf(c model.Client) id { return id{c.Name, c.Switched.Index} }

func length(c model.Client) time.Duration { return c.OpenUntil.Sub(c.Switched.Time) }

func (t *timer) over(c model.Client) bool { return t.Measured+t.Assumed >= length(c) }

// Over reports whether the period of a client has ended. That is final, whatever the clock shows later.
func (ts *Timers) Over(c model.Client, now time.Time) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return ts.advance(c, now).over(c)
}

// Elapsed reports whether the node has measured the whole period. Unlike Over, that holds even if its clock is ahead.
func (ts *Timers) Elapsed(c model.Client, now time.Time) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return ts.advance(c, now).Measured >= length(c)
}

// advance returns the timer of a client, up to date. The caller holds mu.
func (ts *Timers) advance(c model.Client, now time.Time) *timer {
	t := ts.running[idOf(c)]
	if t == nil {
		t = &timer{Record: ts.resume(c, now), since: time.Now()}
		if ts.running == nil {
			ts.running = map[id]*timer{}
		}
		ts.running[idOf(c)] = t
	}

	passed := time.Since(t.since)
	t.since = t.since.Add(passed)
	t.Measured += passed
	if !now.Before(c.OpenUntil) {
		t.Assumed = length(c)
	}
	return t
}

// resume returns what has passed of a period that this process sees for the first time.
func (ts *Timers) resume(c model.Client, now time.Time) Record {
	began := c.Switched.Time
	r, err := ts.Store.Period(c.Name)
	switch {
	case err != nil:
		return Record{Began: began, Assumed: length(c)}
	case !r.Began.Equal(began):
		return Record{Began: began, Assumed: max(0, now.Sub(began))}
	case now.Before(r.At): // the clock was set back, so nothing says how long the node was off
		r.Assumed = length(c)
	default:
		r.Assumed += now.Sub(r.At)
	}
	return r
}

// Save stores the timers of the clients that are in a period, where that is due, and drops all other timers.
func (ts *Timers) Save(clients []model.Client, now time.Time) error {
	var failures []error
	current := map[id]bool{}
	for _, c := range clients {
		current[idOf(c)] = true
		if err := ts.save(c, now); err != nil {
			failures = append(failures, fmt.Errorf("storing the period of the client %s: %w", c.Name, err))
		}
	}

	ts.mu.Lock()
	defer ts.mu.Unlock()
	maps.DeleteFunc(ts.running, func(i id, _ *timer) bool { return !current[i] })
	return errors.Join(failures...)
}

func (ts *Timers) save(c model.Client, now time.Time) error {
	ts.mu.Lock()
	t := ts.advance(c, now)
	r := t.Record
	over := t.over(c)
	due := !t.savedOver && (over || t.saved.IsZero() || time.Since(t.saved) >= saveEvery)
	ts.mu.Unlock()
	if !due {
		return nil
	}

	r.At = now.UTC()
	if err := ts.Store.PutPeriod(c.Name, r); err != nil { // without the lock, so that no request waits for the disk
		return err
	}

	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.saved = time.Now()
	t.savedOver = over
	return nil
}
