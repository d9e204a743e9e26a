// This file runs the background scans: one loop for each open slot, which pace.go or polls.go times.

package inventory

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Nudge triggers a scan of all open slots.
func (k *Keys) Nudge() { retry.Wake(k.wake) }

// reportSettings holds the settings that affect a report. When they change, the slot is scanned again, even if its token is the same.
type reportSettings struct {
	protocol int
	policy   uint64 // version of the slot's synchronization policy
	kept     int    // number of keys that the node has to report again
	shared   int    // see sharedKeys
	removals int    // see endedRemovals; the act may have run on another node
}

func (k *Keys) reportSettingsOf(state *state.State, label string) reportSettings {
	return reportSettings{protocol: state.Protocol(), policy: state.Slots[label].Sync.Version, kept: len(state.Keys[label][k.h.Name()].Kept),
		shared: k.sharedKeys(state, label), removals: len(k.endedRemovals(state, label))}
}

// Watch scans each open slot of this node in its own goroutine, so that a slow module delays no other.
func (k *Keys) Watch(ctx context.Context) {
	var followers sync.WaitGroup
	defer followers.Wait()
	known := map[string]reportSettings{}
	task := k.h.Work.Begin("inventory")
	defer task.End()

	for nudged := false; ; {
		task.Resume()
		state := k.h.State()
		for _, label := range k.slots.Active() {
			k.mu.Lock()
			s := k.scanOf(label)
			begin := !s.followed
			s.followed = true
			k.mu.Unlock()
			before := known[label]
			known[label] = k.reportSettingsOf(state, label)
			switch {
			case begin:
				followers.Go(func() { k.scanLoop(ctx, label, s) })
			case nudged, known[label] != before:
				retry.Wake(s.wake)
			}
		}

		task.Pause(func() bool { return len(k.wake) > 0 })
		select {
		case <-k.wake:
			nudged = true
		case <-time.After(scanRetry):
			nudged = false
		case <-ctx.Done():
			return
		}
	}
}

// Written triggers a scan of the slot whose token was written to, or of all slots of the module if serial is empty.
func (k *Keys) Written(module, serial string) {
	for _, label := range k.slots.Active() {
		if m, err := k.slots.Module(label); err != nil || m.Name() != module {
			continue
		}
		if token, err := k.slots.Token(label); err == nil && (serial == "" || serial == token.Serial) {
			k.mu.Lock()
			retry.Wake(k.scanOf(label).written)
			k.mu.Unlock()
		}
	}
}

// A scanFunc makes one background scan of a slot. Its arguments are those of hsm.Token.ScanWithin.
type scanFunc func(depth hsm.Depth, limit time.Duration) (outcome, error)

// scanLoop scans a slot repeatedly while it is open.
func (k *Keys) scanLoop(ctx context.Context, label string, s *slotScan) {
	logged := ""
	task := k.h.Work.Begin("scan of slot/" + label)
	defer task.End()

	scan := func(depth hsm.Depth, limit time.Duration) (outcome, error) {
		task.Resume()
		o, err := k.scanSlot(ctx, label, s, depth, limit)
		task.Pause(func() bool { return len(s.wake)+len(s.written)+len(s.polled) > 0 })
		if err == nil {
			logged = ""
			return o, nil
		}

		if err.Error() != logged && ctx.Err() == nil { // log it once
			k.h.Log.Warn("the keys of a slot cannot be listed", "slot", label, "error", err)
		}
		logged = err.Error()
		return o, err
	}

	for ctx.Err() == nil && slices.Contains(k.slots.Active(), label) {
		if k.hasBudget(label) {
			k.followByPolls(ctx, label, s, scan)
		} else {
			k.followByScans(ctx, label, s, scan)
		}
	}

	k.h.Overdue.Tried(acts.DueKeys, label, nil) // a closed slot is reported separately
	k.mu.Lock()
	defer k.mu.Unlock()
	s.followed = false
	s.unlisted = 0
}

// followByScans keeps the inventory of a slot up to date while it is open, and its module has no budget of calls.
func (k *Keys) followByScans(ctx context.Context, label string, s *slotScan, scan scanFunc) {
	var p pace
	for depth := hsm.ScanNames; ctx.Err() == nil && slices.Contains(k.slots.Active(), label) && !k.hasBudget(label); depth = k.await(ctx, s, &p) {
		o, err := scan(depth, scanTimeLimit)
		if err != nil {
			p.fail(time.Now())
			continue
		}
		p.watched = k.watched(label)
		o.overtaken = len(s.written) > 0
		p.record(time.Now(), depth, o, k.exchangeCosts(s, p.round))
	}
}

// watched reports whether the module of a slot reports what other programs write.
func (k *Keys) watched(label string) bool {
	mod, err := k.slots.Module(label)
	return err == nil && mod.Watched()
}

// exchangeCosts stores what a round costs in one slot, and returns what it costs in the other open ones.
func (k *Keys) exchangeCosts(s *slotScan, cost time.Duration) (others []time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s.cost = cost
	for _, other := range k.scans {
		if other != s && other.followed {
			others = append(others, other.cost)
		}
	}
	return others
}

// await waits for the next scan of a slot, and returns its depth.
func (k *Keys) await(ctx context.Context, s *slotScan, p *pace) hsm.Depth {
	at, depth := p.next(time.Now(), len(k.slots.Active()))
	due := time.After(time.Until(at))
	rested := time.After(time.Until(p.rested))
	var written chan struct{} // stays nil, so that writes are ignored, until the pause after the last scan is over
	for {
		select {
		case <-rested:
			written = s.written
		case <-written:
			return hsm.ScanAll
		case <-s.wake:
			if p.last.large {
				return hsm.ScanRecent
			}
			return hsm.ScanNames
		case <-due:
			if len(s.written) > 0 { // a new key comes before the rest of a round
				<-s.written
				return hsm.ScanAll
			}
			return depth
		case <-ctx.Done():
			return depth
		}
	}
}
