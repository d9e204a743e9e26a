// Package guess limits how fast secrets can be guessed.
package guess

import (
	"context"
	"maps"
	"sync"
	"time"
)

// A Record holds the guesses of one party, or at one secret.
type Record struct {
	Count int
	Until time.Time // the next guess is not allowed before
}

// A Rule allows Burst guesses in a row and then one in each Interval, or else has a Wait for each count.
type Rule struct {
	Burst    int
	Interval time.Duration
	Wait     func(count int) time.Duration
}

// rested returns the latest Until with which a record still allows a whole burst of guesses at the time now.
func (r Rule) rested(now time.Time) time.Time { return now.Add(-time.Duration(r.Burst-1) * r.Interval) }

// Next returns a record with one more guess.
func (r Rule) Next(old Record, now time.Time) Record {
	if r.Wait != nil {
		return Record{old.Count + 1, now.Add(r.Wait(old.Count + 1))}
	}
	if rested := r.rested(now); old.Until.Before(rested) {
		old.Until = rested
	}
	return Record{old.Count + 1, old.Until.Add(r.Interval)}
}

// A Limit applies a rule to each key. It is safe for concurrent use.
type Limit[K comparable] struct {
	rule Rule
	size int

	mu      sync.Mutex
	records map[K]*Record
	shared  Record // of the keys that the table has no room for
	swept   time.Time
	turns   map[K]chan struct{} // of the keys whose Turn is taken; closed when its holder leaves
}

// New returns a Limit. If strangers choose the keys, size bounds their number: a full table forgets the keys that have waited
// long enough, and further keys share one record. With size 0, nothing is forgotten.
func New[K comparable](rule Rule, size int) *Limit[K] {
	return &Limit[K]{rule: rule, size: size, records: map[K]*Record{}, turns: map[K]chan struct{}{}}
}

func (l *Limit[K]) record(key K, now time.Time) *Record {
	if r := l.records[key]; r != nil {
		return r
	}
	full := func() bool { return l.size > 0 && len(l.records) >= l.size }
	if full() && now.Sub(l.swept) >= l.rule.Interval { // not for each request of a flood
		l.swept = now
		maps.DeleteFunc(l.records, func(_ K, r *Record) bool { return !r.Until.After(l.rule.rested(now)) })
	}
	if full() {
		return &l.shared
	}
	l.records[key] = new(Record)
	return l.records[key]
}

// Allow counts a guess if it is within the limit, and reports whether it is.
func (l *Limit[K]) Allow(key K, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.record(key, now)
	if now.Before(r.Until) {
		return false
	}
	*r = l.rule.Next(*r, now)
	return true
}

// Record returns the guesses that count for a key.
func (l *Limit[K]) Record(key K, now time.Time) Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return *l.record(key, now)
}

// Reset forgets the guesses of a key.
func (l *Limit[K]) Reset(key K) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.records, key)
}

// Turn serializes the guesses of a key, for callers that count only wrong ones. They read the Record, check the secret and call
// Allow before they leave, so that parallel guesses gain nothing.
func (l *Limit[K]) Turn(ctx context.Context, key K) (leave func(), err error) {
	l.mu.Lock()
	for l.turns[key] != nil {
		taken := l.turns[key]
		l.mu.Unlock()
		select {
		case <-taken:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		l.mu.Lock()
	}
	defer l.mu.Unlock()

	l.turns[key] = make(chan struct{})
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		close(l.turns[key])
		delete(l.turns, key)
	}, nil
}
