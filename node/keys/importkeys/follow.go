package importkeys

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
)

// This file keeps the tokens and the cluster's records in step: it reports import keys, and destroys those that are over.

const (
	// pause is the longest time in which an expiry or an activation goes unnoticed.
	pause = 2 * time.Second
	// timeout bounds a report without a quorum, and the work on a token that may be gone.
	timeout = 10 * time.Second
)

// Saw is called with the content of a token whenever it has changed.
func (k *Keeper) Saw(slot string, o hsm.Objects) {
	listing := listingOf(o)
	k.mu.Lock()
	k.seen[slot] = listing
	k.mu.Unlock()

	select {
	case k.wake <- struct{}{}:
	default:
	}
}

func (k *Keeper) listings() map[string][]model.ListedImportKey {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.seen)
}

// Run reports import keys, and destroys those that have expired or ended, until ctx ends. It calls an HSM only if a listing gives a reason.
func (k *Keeper) Run(ctx context.Context) {
	task := k.h.Work.Begin("import keys")
	defer task.End()

	again := retry.Backoff{First: time.Second, Most: time.Minute}
	for ctx.Err() == nil {
		task.Resume()
		_, changed := k.h.Cluster.Watch()
		err := k.settleAll(ctx)
		task.Pause(func() bool { return len(k.unsettled()) > 0 })

		if err != nil && ctx.Err() == nil {
			k.h.Log.Warn("import keys were not reported or destroyed", "error", err)
			_ = again.Wait(ctx) // the loop sees the end of ctx
			continue
		}

		again.Reset()
		select {
		case <-changed:
		case <-k.wake:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// unsettled returns the open slots whose last listing differs from the cluster's records, or has an import key that is over.
func (k *Keeper) unsettled() (slots []string) {
	s := k.h.State()
	for slot, listing := range k.listings() {
		if len(listing) == 0 && len(s.ImportKeys) == 0 {
			continue
		}
		token, err := k.slots.Token(slot)
		if err != nil {
			continue // until the slot is activated
		}

		if k.anyOver(slot, listing) || isNews(s, k.h.Name(), &commands.ReportImportKeys{Slot: slot, Serial: token.Serial, Keys: listing}) {
			slots = append(slots, slot)
		}
	}
	return slots
}

func (k *Keeper) settleAll(ctx context.Context) (failed error) {
	for _, slot := range k.unsettled() {
		if len(k.lockOf(slot)) > 0 { // creating an import key can take minutes, which must not delay other slots
			continue
		}
		if err := k.settle(ctx, slot); err != nil {
			failed = errors.Join(failed, fmt.Errorf("slot %s: %w", slot, err))
		}
	}
	return failed
}

// settle reports the import keys of a slot, and destroys those that are over. The report comes first, because it may end one.
func (k *Keeper) settle(ctx context.Context, slot string) error {
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	held, err := k.Hold(waiting, slot)
	if err != nil {
		return err
	}
	defer held.Release()

	unreported := held.report(ctx)
	if !k.anyOver(slot, k.listings()[slot]) {
		return unreported
	}

	if err := held.destroy(ctx, func(id []byte) bool { return k.isOver(slot, listedAs(hsm.Key{ID: id})) }); err != nil {
		return err
	}
	if k.anyOver(slot, k.listings()[slot]) {
		return errors.New("the token still lists an import key that was destroyed")
	}
	return nil
}

// isOver reports whether an import key has expired or ended.
func (k *Keeper) isOver(slot string, key model.ListedImportKey) bool {
	ended := k.h.State().ImportKeys[model.ImportKeyName(slot, key.ID)].Ended
	return !ended.IsZero() || !k.h.Now().Before(key.Expires)
}

func (k *Keeper) anyOver(slot string, listing []model.ListedImportKey) bool {
	return slices.ContainsFunc(listing, func(key model.ListedImportKey) bool { return k.isOver(slot, key) })
}

// isNews reports whether the report of a node would change the cluster's records.
func isNews(s *state.State, node string, report *commands.ReportImportKeys) bool {
	if s.CheckSupported(report) != nil { // until the upgrade is complete
		return false
	}

	token := model.ImportToken{Node: node, Serial: report.Serial}
	for _, known := range s.ImportKeys {
		listed := slices.ContainsFunc(report.Keys, func(key model.ListedImportKey) bool { return key.ID == known.ID })
		if !listed && slices.Contains(known.Tokens, token) {
			return true
		}
	}

	return token.In(s.Slots[report.Slot]) && slices.ContainsFunc(report.Keys, func(key model.ListedImportKey) bool {
		known := s.ImportKeys[model.ImportKeyName(report.Slot, key.ID)]
		return !slices.Contains(known.Tokens, token) || (known.Fingerprint == "" && key.Fingerprint != "")
	})
}

// Leave destroys the import keys of a token that is about to leave its slot, unless other nodes go on using them. The removal does not
// depend on that: if the token is closed or gone, the cluster remembers them.
func (k *Keeper) Leave(ctx context.Context, slot string) {
	if len(k.listings()[slot]) == 0 || len(k.h.State().Slots[slot].ChangesWith(k.h.Name())) > 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	held, err := k.Hold(ctx, slot)
	if err == nil {
		err = held.destroy(ctx, anyID)
		held.Release()
	}
	if err != nil {
		k.h.Log.Warn("import keys stay on a token that leaves its slot", "slot", slot, "error", err)
	}
}
