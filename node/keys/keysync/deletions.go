// This file repeats deletions on other nodes. If the policy of a slot asks for it, a key that a program deletes on one node is
// destroyed on the others after a delay. When the delay ends, the first node confirms that the key is still gone, which orders its
// destruction as a user would (obey.go).

package keysync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/inventory"
)

// confirmLimit bounds the wait to commit a confirmation. A node that was cut off must not deliver an old confirmation after
// reconnecting.
const confirmLimit = 10 * time.Second

// absentAfter is the grace period after a delay ends, before other nodes report that the confirming node is offline.
const absentAfter = 2 * time.Second

// startDueDeletions starts to confirm or postpone the deletions whose delay has ended, and returns when to check again.
func (y *engine) startDueDeletions(ctx context.Context, s *state.State) (again time.Time) {
	me := y.h.Name()
	now := y.h.Now()
	for label, slot := range s.Slots {
		if slot.Sync.Deletions == 0 {
			continue
		}

		var confirm []string
		var missed []model.Pair
		for node, inv := range s.Keys[label] {
			for _, at := range inv.CertificatesDeleted { // when the other nodes begin to delete the certificates of a key
				if at.After(now) {
					again = retry.Soonest(again, at)
				}
			}

			due := inv.Unconfirmed()
			since := now
			if node == me {
				since = y.uptime.record(label, due, now)
			}
			if node == me && !y.deps.Slots.IsOpen(label) {
				y.uptime.interrupt(label)
				since = now
			}

			for fp, at := range due {
				switch {
				case at.After(now):
					again = retry.Soonest(again, at)
				case node == me && since.Before(at) && !s.Unfinished(): // during a restore, a person decides
					confirm = append(confirm, fp)
				case node == me || (now.Sub(at) >= absentAfter && y.reportsAbsent(slot, node)):
					missed = append(missed, model.Pair{Key: fp, Node: node})
				default:
					again = retry.Soonest(again, now.Add(time.Second))
				}
			}
		}

		if len(confirm) > 0 {
			again = retry.Soonest(again, y.tasks.begin(y.h.Go, "follow/"+label, func() error {
				err := y.confirmDeletions(ctx, label, confirm)
				if err != nil && !errors.Is(err, model.Conflict) { // a conflict only means that this node's clock is ahead
					y.uptime.interrupt(label)
				}
				return err
			}))
		}

		if len(missed) > 0 {
			again = retry.Soonest(again, y.tasks.begin(y.h.Go, "postpone/"+label, func() error { return y.postpone(ctx, label, missed) }))
		}
	}

	return again
}

// reportsAbsent reports whether this node is the one to tell the cluster that the node named absent is offline. That falls to the
// first online node of the slot.
func (y *engine) reportsAbsent(slot model.Slot, absent string) bool {
	online := func(node string) bool { return node == y.h.Name() || y.deps.Peers.Seen(node).Answers }
	if online(absent) {
		return false
	}
	nodes := coverage.TakesPart(slot)
	first := slices.IndexFunc(nodes, online)
	return first >= 0 && nodes[first] == y.h.Name()
}

// postpone leaves deletions that were not confirmed in time to users.
func (y *engine) postpone(ctx context.Context, label string, missed []model.Pair) error {
	var errs []error
	for _, p := range missed {
		c := &commands.FollowDeletion{Slot: label, Key: p.Key, Missed: p.Node, Problem: p.Node + " was offline, or the slot was closed there, when the delay ended"}
		if _, err := y.h.Cluster.Apply(ctx, c, y.h.Self()); !errors.Is(err, model.NotFound) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// confirmDeletions makes the other nodes delete the keys and certificates that were deleted on this node and are still gone.
func (y *engine) confirmDeletions(ctx context.Context, label string, prints []string) error {
	if err := y.deps.Keys.Seek(ctx, label, prints); err != nil {
		return err
	}
	if err := y.deps.Keys.Look(ctx, label); err != nil { // this scan reports the keys that have reappeared
		return err
	}

	token, err := y.deps.Slots.Token(label)
	if err != nil {
		return err
	}

	objects, err := token.Objects(ctx, 0, true)
	if err != nil {
		return err
	}
	if objects.Unread > 0 {
		return &hsm.Error{Code: hsm.Internal, Object: "token " + token.Serial, Detail: "it fails to read " + acts.Plural(objects.Unread, "object")}
	}

	s := y.h.State()
	held := s.Keys[label][y.h.Name()]
	due := held.Unconfirmed()
	slices.Sort(prints)

	for _, fp := range prints {
		if at, pending := due[fp]; !pending || at.After(y.h.Now()) { // a user has decided otherwise in the meantime
			continue
		}

		c := &commands.FollowDeletion{Slot: label, Key: fp}
		if g, gone := held.Gone[fp]; gone {
			c.Problem = acts.Line(inventory.MayBe(held.List().Map(), fp, g.Key, g.At, objects))
		} else if objects.Incomplete {
			c.Problem = "its HSM does not list all objects of the token, so the certificates may be among the others"
		}

		brief, cancel := context.WithTimeout(ctx, confirmLimit)
		_, err := y.h.Cluster.Apply(brief, c, y.h.Self())
		cancel()
		if err != nil && !errors.Is(err, model.NotFound) {
			return err
		}
	}

	return nil
}

// Keep cancels the deletion of keys that a program deleted on one node, and restores them there if that needs no approval.
func (y *Decisions) Keep(ctx context.Context, caller callers.Caller, c Choice) (Decided, error) {
	return y.decide(ctx, caller, c, "is about to be deleted", func(w Waiting) []WaitingKey { return w.Deletions }, func(b batch) []commands.Command {
		return []commands.Command{&commands.KeepKeys{Slot: c.Slot, Keys: b.keys}}
	})
}

// FollowNow makes the other nodes delete the keys immediately, even if a token has lost most of its keys.
func (y *Decisions) FollowNow(ctx context.Context, caller callers.Caller, c Choice) (Decided, error) {
	before := deletions(y.h.State(), c.Slot)
	d, err := y.decide(ctx, caller, c, "is about to be deleted", func(w Waiting) []WaitingKey { return w.Deletions }, func(b batch) []commands.Command {
		return []commands.Command{&commands.ConfirmDeletions{Slot: c.Slot, Keys: b.keys}}
	})
	for _, k := range before {
		if !k.Deletion.Certs && slices.Contains(d.Fingerprints, k.Key.Fingerprint) {
			d.BackedUp = append(d.BackedUp, k.BackedUp)
		}
	}
	return d, err
}

// deletions lists the keys of a slot that were deleted on a node, and that others are about to destroy.
func deletions(s *state.State, label string) []WaitingKey {
	if s.Slots[label].Sync.Deletions == 0 {
		return nil
	}

	found := map[string]*WaitingKey{}
	for _, inv := range s.Keys[label] {
		for _, fp := range slices.AppendSeq(slices.Collect(maps.Keys(inv.Gone)), maps.Keys(inv.CertificatesDeleted)) {
			if found[fp] != nil {
				continue
			}
			d := coverage.DeletionOf(s, label, fp)
			if d == nil {
				continue
			}
			found[fp] = &WaitingKey{Key: coverage.NameOf(s.Keys[label], fp), Nodes: []string{d.Node}, From: d.On,
				At: map[string]time.Time{d.Node: d.At}, Reason: d.String(), Deletion: d}
			if !d.Certs {
				found[fp].BackedUp = catalog.FallbackOf(s, label, fp)
			}
		}
	}

	return byName(found)
}

// ReadDelay parses the delay of deletions: "stay", or a number with a unit.
func ReadDelay(typed string) (seconds int, err error) {
	if strings.EqualFold(strings.TrimSpace(typed), "stay") {
		return 0, nil
	}

	d, err := text.ParsePeriod(typed)
	if err != nil || d == 0 || d%time.Second != 0 {
		return 0, acts.Refuse("deletions must be stay, or a time such as 30s, 15m, 24h or 7d, not %q", acts.Clipped(typed))
	}
	return int(d / time.Second), nil
}

// DelayText formats a delay for ReadDelay.
func DelayText(seconds int) string {
	for _, u := range []struct {
		name string
		size int
	}{{"h", 60 * 60}, {"m", 60}} {
		if seconds > 0 && seconds%u.size == 0 {
			return fmt.Sprintf("%d%s", seconds/u.size, u.name)
		}
	}
	return fmt.Sprintf("%ds", seconds)
}

// uptime records, for each slot, since when this node has been able to confirm deletions without a break: it was running, the
// slot was open, and the cluster had a quorum. It is not stored, because a restart is a break.
type uptime struct {
	mu    sync.Mutex
	slots map[string]uptimeSpan
}

type uptimeSpan struct{ since, last time.Time }

// maxWakeDelay is the longest that the engine may run late after a delay ends. Beyond that, the process counts as suspended.
const maxWakeDelay = 5 * time.Second

// record notes that the node can confirm deletions in a slot now, and returns since when it has been able to. due holds the times at
// which the delays of the deletions end.
func (a *uptime) record(slot string, due map[string]time.Time, now time.Time) (since time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s, unbroken := a.slots[slot]
	for _, at := range due {
		unbroken = unbroken && (!at.After(s.last) || now.Sub(at) <= maxWakeDelay)
	}

	s.last = now
	if !unbroken {
		s.since = now
	}
	if a.slots == nil {
		a.slots = map[string]uptimeSpan{}
	}
	a.slots[slot] = s
	return s.since
}

func (a *uptime) interrupt(slot string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.slots, slot)
}

func (a *uptime) interruptAll() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.slots)
}
