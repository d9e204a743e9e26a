// This file runs the background work for a slot whose module has a budget of calls. The token is polled whenever the budget allows, and
// scanned only if there is a reason. Nothing here holds a lock while it waits for its turn, so requests never wait for the budget.

package inventory

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/coverage"
)

const (
	// rescanPause is the time between scans without a reason, for each open slot. They check the login, read incomplete objects again,
	// and report what follows from changes to the cluster's state.
	rescanPause = time.Minute
	// aftermath is the time after a change in which scans still belong to it: they read the new objects once more, and confirm removals.
	// These are not charged and do not wait, or each new key would delay the next one.
	aftermath = 15 * time.Second
)

// hasBudget reports whether a slot is open, and its module has a budget of calls.
func (k *Keys) hasBudget(label string) bool {
	mod, err := k.slots.Module(label)
	return err == nil && mod.CallBudget() > 0 && slices.Contains(k.slots.Active(), label)
}

// sharedKeys counts the keys of the other nodes that see this node's token, if that is polled. A key that one of them creates or destroys
// must not wait for a turn here.
func (k *Keys) sharedKeys(state *state.State, label string) (n int) {
	if !k.hasBudget(label) {
		return 0
	}
	for _, other := range coverage.SameToken(state.Slots[label], k.h.Name()) {
		n += state.Keys[label][other].List().Len()
	}
	return n
}

// followByPolls keeps the inventory of a slot up to date for as long as hasBudget is true.
func (k *Keys) followByPolls(ctx context.Context, label string, s *slotScan, scan scanFunc) {
	ctx, stop := context.WithCancel(ctx)
	var polls sync.WaitGroup
	defer drain(s.polled)
	defer polls.Wait()
	defer stop()
	polls.Go(func() { k.pollLoop(ctx, label, s) })

	var limit time.Duration
	for depth := hsm.ScanRecent; ctx.Err() == nil && k.hasBudget(label); {
		drain(s.polled) // this scan covers it
		k.setRescan(s, time.Time{})
		o, err := scan(depth, limit)
		now := time.Now()
		due := retry.Soonest(o.again, now.Add(min(rescanPause*time.Duration(len(k.slots.Active())), maxScanPause)))
		if err != nil {
			due = now.Add(scanRetry)
		}

		limit = 0
		if o.more { // a round has begun before the module got its budget, and continues in each turn
			limit = scanTimeLimit
			due = now
		}

		var prompt <-chan time.Time
		if k.inAftermath(s, now) {
			prompt = time.After(time.Until(due))
		} else if mod := s.module.Load(); mod != nil {
			mod.Charge(o.calls)
		}
		k.setRescan(s, due)

		depth = hsm.ScanRecent
		select {
		case <-s.written:
			depth = hsm.ScanAll
		case <-s.polled:
		case <-s.wake:
		case <-prompt:
		case <-ctx.Done():
		}
	}
}

func drain(c chan struct{}) {
	select {
	case <-c:
	default:
	}
}

// pollLoop polls the token of a slot, and asks for a scan whenever that is needed, until ctx ends.
func (k *Keys) pollLoop(ctx context.Context, label string, s *slotScan) {
	for ctx.Err() == nil {
		token, err := k.slots.Token(label)
		if err != nil || token.Module().CallBudget() == 0 {
			retry.Wake(s.polled)
			_ = retry.Sleep(ctx, scanRetry) // the loop tests ctx
			continue
		}

		objects, err := token.Module().AwaitPoll(ctx)
		if err == nil && (k.beginRescan(s) || k.pollFinds(ctx, s, token, objects)) {
			retry.Wake(s.polled)
		}
	}
}

// pollFinds polls a token, and reports whether the slot has to be scanned.
func (k *Keys) pollFinds(ctx context.Context, s *slotScan, token *hsm.Token, objects int) bool {
	k.beginPoll(s, time.Now())
	generation, differs, err := token.Poll(ctx, objects)
	k.beginPoll(s, time.Time{})
	if err != nil {
		return true // the scan reports the failure
	}

	s.scanMu.Lock()
	defer s.scanMu.Unlock()
	switch {
	case generation == 0: // the worker has no listing
		return true
	case generation < s.generation: // a scan has overtaken the poll
		return false
	}
	return differs || generation > s.generation // a request may have updated the listing, which reports nothing
}

// beginPoll records when the running poll began, for Hanging. A zero time means that none is running.
func (k *Keys) beginPoll(s *slotScan, at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s.pollBegun = at
}

// setRescan sets the time from which the next turn is used for a scan. A zero time means never.
func (k *Keys) setRescan(s *slotScan, at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s.rescan = at
}

// beginRescan reports whether a scan is due without a poll. Unless that still belongs to a change, it will compare all keys with the
// cluster's list, as a round does where there is no budget.
func (k *Keys) beginRescan(s *slotScan) bool {
	if !k.rescanDue(s) {
		return false
	}
	if !k.inAftermath(s, time.Now()) {
		s.scanMu.Lock()
		defer s.scanMu.Unlock()
		s.comparison.Reset()
	}
	return true
}

func (k *Keys) rescanDue(s *slotScan) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !s.rescan.IsZero() && time.Now().After(s.rescan)
}

// noteChange records that a scan has found a change.
func (k *Keys) noteChange(s *slotScan) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s.changed = time.Now()
}

func (k *Keys) inAftermath(s *slotScan, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return now.Sub(s.changed) < aftermath
}
