// This file decides when the keys that a token has lost without an order get their audit entry. A program deletes them one by one, so
// the node waits until no more follow. The replicated state has the keys until then: see model.Inventory.Unlogged.

package inventory

import (
	"context"
	"maps"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/internal/retry"
)

const (
	// lossQuiet is how long a token must lose no further key.
	lossQuiet = 5 * time.Second

	// lossMost limits the wait for that. Keys that go later get another entry.
	lossMost = 5 * time.Minute
)

// A lossWait times the unlogged losses of one token.
type lossWait struct {
	keys        int
	first, last time.Time // when their number first and last changed
}

// due takes the current number of unlogged keys, and reports whether it is time for their entry.
func (w *lossWait) due(keys int, now time.Time) bool {
	if w.keys == 0 {
		w.first = now
	}
	if keys != w.keys {
		w.keys = keys
		w.last = now
	}
	return keys > 0 && (now.Sub(w.last) >= lossQuiet || now.Sub(w.first) >= lossMost)
}

// LogLosses has the cluster log the keys that this node's tokens lose without an order, until ctx ends. It is separate from the scans,
// because a wipe can close the slot.
func (k *Keys) LogLosses(ctx context.Context) {
	waits := map[string]*lossWait{}
	for retry.Sleep(ctx, time.Second) == nil {
		maps.DeleteFunc(waits, func(label string, _ *lossWait) bool { return k.unlogged(label) == 0 })
		for label := range k.h.State().Keys {
			if k.unlogged(label) == 0 {
				continue
			}
			if waits[label] == nil {
				waits[label] = new(lossWait)
			}
			if k.logLoss(ctx, label, waits[label]) {
				delete(waits, label)
			}
		}
	}
}

// unlogged counts the keys that this node's token in a slot has lost, and that the audit log lacks. The keys of a mass deletion count
// until the cluster knows that it is over, although they have their entry.
func (k *Keys) unlogged(label string) int {
	inv := k.h.State().Keys[label][k.h.Name()]
	if inv.Losing {
		return max(1, len(inv.Unlogged)+len(inv.Gone))
	}
	return len(inv.Unlogged)
}

// logLoss has the unlogged keys of a slot logged if that is due, and reports whether they are.
func (k *Keys) logLoss(ctx context.Context, label string, w *lossWait) bool {
	if !w.due(k.unlogged(label), time.Now()) || !k.h.Cluster.Status().Quorum {
		return false
	}

	// The scans of a large token are further apart than lossQuiet. If this one fails, the keys that are known to be gone are logged.
	if _, err := k.slots.Token(label); err == nil {
		k.reportChange(ctx, label)
		if retry.Sleep(ctx, goneAfter) != nil {
			return false
		}
		k.reportChange(ctx, label) // a missing key counts only in a second scan
	}
	if !w.due(k.unlogged(label), time.Now()) {
		return false
	}

	err := k.h.Apply(ctx, &commands.ReportKeys{Slot: label, LogLosses: true}, k.h.Self())
	if err != nil && ctx.Err() == nil {
		k.h.Log.Warn("the loss of keys is not in the audit log yet", "slot", label, "error", err)
	}
	return err == nil
}
