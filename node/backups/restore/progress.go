// This file starts the imports for the chosen keys, and remembers how far each has come, so that a restore can continue after an
// approval or a failure.

package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// progress tracks the parts of an open backup. A part can be made into a package only once, because its keys are bound to the ID of
// that package. So a repeated choice continues with the remaining parts.
type progress struct {
	turn sync.Mutex // one choice at a time

	mu    sync.Mutex
	steps map[string]step // by the ID of a part's package

	selected map[slotKey]Key // by the last preview
}

func (p *progress) selects(keys map[slotKey]Key) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.selected = keys
}

// A step holds the progress of one part.
type step struct {
	slot     string
	keys     []string  // fingerprints of the keys that were chosen
	approval string    // the request for approval that the keys wait for
	digest   string    // the digest of their package, once it is recorded
	job      *acts.Job // the job that imports the package
}

func (p *progress) of(id string) step {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.steps[id]
}

func (p *progress) set(id string, s step) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.steps[id] = s
}

// show returns a copy of slots in which each key names its import or its request for approval.
func (p *progress) show(slots []Slot) []Slot {
	p.mu.Lock()
	defer p.mu.Unlock()
	steps := map[slotKey]step{}
	for _, s := range p.steps {
		for _, fp := range s.keys {
			steps[slotKey{s.slot, fp}] = s
		}
	}

	slots = slices.Clone(slots)
	for i, slot := range slots {
		slots[i].Keys = slices.Clone(slot.Keys)
		for j, k := range slot.Keys {
			s := steps[slotKey{slot.Slot, k.Key.Fingerprint}]
			_, slots[i].Keys[j].Selected = p.selected[slotKey{slot.Slot, k.Key.Fingerprint}]
			slots[i].Keys[j].Approval = s.approval
			if s.job != nil {
				slots[i].Keys[j].Job = s.job.ID
			}
		}
	}

	return slots
}

// importParts starts an import for each part with wanted keys. It returns the jobs, including those of earlier attempts. A part that
// cannot be imported now does not stop the others.
func (rs *Restores) importParts(ctx context.Context, caller callers.Caller, open openBackup, wanted map[slotKey]Key) (jobs []*acts.Job, held slotErrors) {
	open.progress.turn.Lock()
	defer open.progress.turn.Unlock()
	last := map[string]*acts.Job{} // by slot
	for _, part := range open.parts {
		slot := part.header.Slot
		part.bundles = rewrap.Select(part.bundles, func(k syncpkg.Key) bool { _, is := wanted[slotKey{slot, k.Fingerprint()}]; return is })
		if len(part.bundles) == 0 {
			continue
		}
		if before := last[slot]; before != nil { // a large slot has several parts, and takes one import at a time
			_, _ = rs.h.Jobs.Wait(ctx, before) // the job reports its own result
		}

		s, err := rs.advance(ctx, caller, open, part, wanted)
		open.progress.set(part.header.ID, s)
		if s.job != nil {
			jobs = append(jobs, s.job)
			last[slot] = s.job
		}
		if err != nil {
			held = append(held, notRestored(slot, err))
		}
	}

	return jobs, held
}

// advance takes one part as far as it can go now: it creates the package if there is none yet, and then starts its import.
func (rs *Restores) advance(ctx context.Context, caller callers.Caller, open openBackup, part part, wanted map[slotKey]Key) (s step, err error) {
	var keys []string
	for _, p := range part.bundles {
		for _, k := range p.Keys {
			keys = append(keys, k.Fingerprint())
		}
	}

	slices.Sort(keys)
	if s = open.progress.of(part.header.ID); s.digest == "" {
		s = step{slot: part.header.Slot, keys: keys}
		if _, err := rs.deps.Slots.Token(s.slot); err != nil { // fail on a closed slot before an approval is used up
			return s, err
		}
		if s.digest, err = rs.packRestored(ctx, caller, open, part, wanted); err != nil {
			if e, ok := errors.AsType[*model.Error](err); ok && e.Code == model.NeedsApproval {
				s.approval = e.Approval
			}
			return s, err
		}
	}

	if s.job == nil {
		if s.job, err = rs.deps.Sync.Import(ctx, caller, s.digest); err != nil {
			return s, fmt.Errorf("they are in a package on this node, which can be imported later: %w", err)
		}
	}

	if slices.ContainsFunc(keys, func(fp string) bool { _, sealed := slices.BinarySearch(s.keys, fp); return !sealed }) {
		return s, acts.Refuse("other keys of this slot were selected before: open the backup again to restore more")
	}
	return s, nil
}

// slotErrors has an error for each slot with chosen keys that were not restored.
type slotErrors []error

func notRestored(slot string, why error) error {
	if errors.Is(why, model.NeedsApproval) {
		return fmt.Errorf("keys of slot %q are waiting: %w", slot, why)
	}
	return fmt.Errorf("keys of slot %q were not restored: %w", slot, why)
}

func (h slotErrors) Error() string {
	var lines []string
	for _, err := range h {
		lines = append(lines, err.Error())
	}
	return strings.Join(slices.Compact(lines), "; ")
}

func (h slotErrors) Unwrap() []error { return h }
