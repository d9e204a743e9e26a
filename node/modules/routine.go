package modules

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/store"
)

// This file avoids repeating the self-test, which stores about twenty keys for a moment. Some HSMs keep destroyed keys until an officer purges
// them, and PKCS#11 does not show that. So once a result is reliable (see settled), a recheck renews it: a shorter test that stores nothing.
// The self-test runs again if the outcome of the recheck changes.

// selfTestInterval is how long rechecks can stand in for the self-test. They miss policies on stored keys and on single kinds of keys,
// and a token without session objects allows none.
const selfTestInterval = 30 * 24 * time.Hour

// A routine is the part of a token's result that decides whether the self-test has to run again.
type routine struct {
	Baseline  []hsm.Ability // the recheck at the time of the self-test; empty if the token allows none
	Confirmed bool          // the self-test before had the same outcome
	Checked   time.Time     // when a recheck last agreed with Baseline
}

// beginRoutine returns the routine for a self-test that has just ended. old is the result before it.
func (m *Modules) beginRoutine(ctx context.Context, token *hsm.Token, tested []hsm.Ability, old testResult) routine {
	r := routine{Confirmed: sameOutcome(tested, old.Abilities)}
	if token.Profile().Complete || len(tested) == 0 { // no policy changes its abilities
		return r
	}
	baseline, err := token.Recheck(ctx)
	if err != nil {
		m.h.Log.Warn("a token will not be checked for changed policies until its next self-test", "serial", token.Serial, "error", err)
		return r
	}
	r.Baseline = baseline
	return r
}

// stillHolds reports whether a result that is due can do without a new self-test. It runs a recheck if one is due, and stores the time of a
// successful one with the result, under name. opened is as in testResult.due.
func (m *Modules) stillHolds(ctx context.Context, token *hsm.Token, t testResult, opened time.Time, name string) bool {
	if opened.IsZero() || !t.settled(opened) || time.Since(t.Time) > selfTestInterval {
		return false
	}
	last := coverage.Latest(t.Time, t.Routine.Checked)
	reopened := t.limited() && opened.After(last)
	if len(t.Routine.Baseline) == 0 || (time.Since(last) <= retestInterval && !reopened) {
		return true
	}

	began := time.Now().UTC()
	now, err := token.Recheck(ctx)
	if err != nil { // it stays due
		m.h.Log.Warn("the check of a token for changed policies did not end", "serial", token.Serial, "error", err)
		return true
	}
	if !sameOutcome(now, t.Routine.Baseline) {
		return false
	}

	if current, err := m.stored(name); err != nil || !current.Time.Equal(t.Time) { // somebody has tested it meanwhile
		return true
	}
	t.Routine.Checked = began
	if err := m.h.Store.Put(store.Modules, name, t); err != nil {
		m.h.Log.Error("the result of a self-test cannot be stored", "error", err)
	}
	return true
}

// settled reports whether the self-test would tell nothing that a recheck does not. A limit that the recheck does not show may have had a
// passing cause, so a second test must confirm it. It may also end with another login, so each opening of the token tests it again.
func (t testResult) settled(opened time.Time) bool {
	if len(t.Abilities) == 0 {
		return false
	}
	for _, way := range []string{hsm.OnlySend, hsm.OnlyReceive} {
		if hsm.Travels(t.Abilities, way) != "" && !t.Routine.showsLimit(way) {
			return t.Routine.Confirmed && !opened.After(t.Time)
		}
	}
	return true
}

// showsLimit reports whether the recheck works in general, and fails in one direction.
func (r routine) showsLimit(way string) bool {
	fails := !slices.ContainsFunc(r.Baseline, func(a hsm.Ability) bool { return a.OK || a.Only == way })
	return fails && slices.ContainsFunc(r.Baseline, func(a hsm.Ability) bool { return a.Only != "" })
}

// sameOutcome compares two tests without their notes.
func sameOutcome(a, b []hsm.Ability) bool {
	return slices.EqualFunc(a, b, func(x, y hsm.Ability) bool { return x.Name == y.Name && x.OK == y.OK && x.Only == y.Only })
}
