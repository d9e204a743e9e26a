package modules

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
)

// This file avoids repeating the self-test, which stores about twenty keys for a moment. Some HSMs keep destroyed keys until an officer purges
// them, and PKCS#11 does not show that. So once a result is reliable (see settled), a recheck renews it: a shorter test that stores nothing.
// The self-test runs again if the outcome of the recheck changes.

// selfTestInterval is how long rechecks can stand in for the self-test. A recheck misses policies on stored keys and on single kinds of
// keys, and cannot run at all on a token without session objects.
const selfTestInterval = 30 * 24 * time.Hour

// A routine is the record of the daily rechecks of a token. It is stored with the result of the self-test, and decides whether that has
// to run again.
type routine struct {
	Baseline  []hsm.Ability // the recheck at the time of the self-test; empty if no recheck can run on the token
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

	// If keys cannot be copied, an administrator may have corrected the HSM's policy and activated the slot again. That should show at
	// once. Otherwise one recheck a day is enough.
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

// settled reports whether rechecks can stand in for the self-test. They cannot yet if the self-test has failed to send or to receive
// keys, and the recheck does not fail in the same way, because no recheck would notice when that failure ends. It may have been
// temporary, so a second self-test must confirm it. It may depend on who is logged in, so each activation is followed by a self-test.
func (t testResult) settled(opened time.Time) bool {
	if len(t.Abilities) == 0 {
		return false
	}

	for _, way := range []string{hsm.OnlySend, hsm.OnlyReceive} {
		obstacle := hsm.Travels(t.Abilities, way)
		if obstacle != "" && !t.Routine.failsOnly(way) {
			return t.Routine.Confirmed && !opened.After(t.Time)
		}
	}
	return true
}

// failsOnly reports whether the recheck fails in one direction with every scheme, and works in the other with some. One that fails in
// both directions may just not suit the token, and says nothing about its policy.
func (r routine) failsOnly(way string) bool {
	works := slices.ContainsFunc(r.Baseline, func(a hsm.Ability) bool { return a.Works(way) })
	worksOneWay := slices.ContainsFunc(r.Baseline, func(a hsm.Ability) bool { return a.Only != "" })
	return !works && worksOneWay
}

// sameOutcome compares two tests without their notes.
func sameOutcome(a, b []hsm.Ability) bool {
	return slices.EqualFunc(a, b, func(x, y hsm.Ability) bool { return x.Name == y.Name && x.OK == y.OK && x.Only == y.Only })
}
