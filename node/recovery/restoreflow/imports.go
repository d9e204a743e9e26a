package restoreflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// missingKeys returns the keys that the checklist waits for, by slot.
func (r *round) missingKeys() map[string][]source {
	missing := map[string][]source{}
	for label, lost := range r.s.Backup.After.Slots {
		for fp, k := range lost.Keys {
			if !k.Dismissed && !r.s.KeyRestored(label, fp) {
				missing[label] = append(missing[label], r.f.locate(slotKey{label, fp}.wanted(k), r.files))
			}
		}
	}
	return missing
}

const offered = "only in another history. Restore the keys of other histories, or dismiss them"

// isUndecided reports whether only another history has a key, and nobody has asked for it.
func (r *round) isUndecided(k source) bool {
	return r.s.Backup.After.Slots[k.Slot].Keys[k.Fingerprint].Offered && !r.otherKeys
}

// importable sorts the missing keys of a slot by the files that can give them now. left says why the others wait, and locked is the
// digest of a recovery code that may help with those.
func (r *round) importable(label string, missing []source) (byFile map[*file][]string, left Step, locked string) {
	left = waiting(Import, Files, "Not restored: "+text.Plural(len(missing), "key")+".")
	why := gaps{}
	byFile = map[*file][]string{}
	for _, k := range missing {
		a := r.attempts[task{slotKey{label, k.Fingerprint}, Import}]
		switch guards := r.awaitsGuards(k); {
		case r.isUndecided(k):
			left.Need = Decision
			why.add(k, offered)
		case guards != "":
			if left.Need == Files {
				left.Need = Person
			}
			why.add(k, guards)
		case a.problem != "":
			left.State = Failed
			why.add(k, a.problem)
		case k.file != nil && (!k.outdated || r.outdated):
			byFile[k.file] = append(byFile[k.file], k.Fingerprint)
		default:
			why.add(k, k.gap(r.s, r.s.Backup.After.Slots[label].Keys[k.Fingerprint].Bound))
			left.Outdated = left.Outdated || k.outdated
			if errors.Is(k.why, errNoCode) {
				locked = k.closed.Domain
			}
		}
	}

	left.Problems = why.sentences()
	return byFile, left, locked
}

// importStep imports the keys of the best file that has some. When no file has more, it says what is left.
func (r *round) importStep(label string, missing []source) Step {
	byFile, left, locked := r.importable(label, missing)
	switch {
	case len(byFile) > 0:
	case locked != "" && !r.unlocked:
		return waitingForCode(Import, locked)
	case locked != "":
		left.Need = RecoveryCode
		return left
	default:
		return left
	}

	useful := slices.DeleteFunc(slices.Clone(r.files), func(f *file) bool { return len(byFile[f]) == 0 })
	from := useful[0]
	if i := slices.IndexFunc(useful, func(f *file) bool { return r.open.covers(Step{Slot: label, Action: Import, from: f}) }); i >= 0 {
		from = useful[i] // another file would end the opening
	}
	if !r.f.hasCode(from.Domain) {
		return waitingForCode(Import, from.Domain)
	}

	step := Step{State: Pending, Action: Import, Text: "The node imports and verifies " + text.Plural(len(byFile[from]), "key") + ".",
		from: from, keys: byFile[from]}
	var last attempt
	for _, fp := range step.keys {
		if a := r.attempts[task{slotKey{label, fp}, Import}]; a.approval > last.approval || last.ended.IsZero() {
			last = a
		}
	}
	return r.after(step, last)
}

// importKeys takes the steps for one file, and records the result for each key. If it has to ask for cards, it does only that.
func (r *round) importKeys(ctx context.Context, steps []Step) {
	results := map[slotKey]attempt{}
	slots := []string{}
	for _, s := range steps {
		slots = append(slots, s.Slot)
		for _, fp := range s.keys {
			results[slotKey{s.Slot, fp}] = attempt{}
		}
	}

	var opened restore.Opened
	var err error
	from := steps[0].from
	if r.open.covers(steps[0]) {
		opened, err = r.m.Restores.Opened(r.actor, r.open.files[from])
	} else {
		opened, err = r.openFile(ctx, new(restore.SharedKey), from, slots)
	}

	if err = r.askIfNeeded(ctx, steps[0], err); errors.Is(err, errAsked) {
		return
	}
	if err == nil {
		err = r.restore(ctx, opened, results)
	}

	awaitsApproval := map[string]bool{}
	for k, a := range results {
		if a.ended.IsZero() {
			a = attemptOf(cmp.Or(err, errors.New("the import has left it out")))
		}
		if a.approval != "" {
			awaitsApproval[k.slot] = true
		}
		r.record(task{k, Import}, a)
	}

	if r.open.covers(steps[0]) { // each part can be imported only once
		used := func(u cardUse) bool {
			return u.from == from && slices.Contains(slots, u.slot) && !awaitsApproval[u.slot]
		}
		r.keepOpen(&opening{r.open.id, slices.DeleteFunc(slices.Clone(r.open.uses), used), r.open.files})
	}
}

func (r *round) openFile(ctx context.Context, key *restore.SharedKey, from *file, slots []string) (restore.Opened, error) {
	content, size, err := files.OpenRegular(from.path)
	if err != nil {
		return restore.Opened{}, err
	}
	defer content.Close()
	return r.m.Restores.OpenWith(ctx, callers.Unreviewed(r.actor), key, content, size, r.f.code(from.Domain), slots...)
}

// restore imports the keys that results lists, and stores the outcome for each key there. The error applies to the keys that are left without
// an outcome.
func (r *round) restore(ctx context.Context, opened restore.Opened, results map[slotKey]attempt) error {
	wanted := func(slot, fp string) bool { _, is := results[slotKey{slot, fp}]; return is }
	jobs, err := r.m.Restores.Restore(ctx, callers.Unreviewed(r.actor), restore.Choice{ID: opened.ID, Outdated: r.outdated, Only: wanted})
	if now, gone := r.m.Restores.Opened(r.actor, opened.ID); gone == nil {
		opened = now
	}

	set := func(slot, fp string, a attempt) {
		a.ended = time.Now()
		if wanted(slot, fp) {
			results[slotKey{slot, fp}] = a
		}
	}

	for _, s := range opened.Slots {
		for _, k := range s.Keys {
			if why := cmp.Or(s.Problem, k.Why, k.Skipped()); k.Approval != "" {
				set(s.Slot, k.Key.Fingerprint, attempt{approval: k.Approval})
			} else if why != "" || k.Action == keysync.ActionSkip {
				set(s.Slot, k.Key.Fingerprint, attempt{problem: why})
			}
		}
	}

	for _, job := range jobs {
		done, failed := r.m.Jobs.Wait(ctx, job)
		if done.Report == nil {
			err = errors.Join(err, cmp.Or(failed, errors.New(done.Error)))
			continue
		}
		for _, k := range done.Report.Keys {
			set(done.Report.Slot, k.Fingerprint, attempt{problem: k.Error})
		}
		err = errors.Join(err, r.m.Keys.Look(ctx, done.Report.Slot))
	}

	if err != nil { // not wrapped: a request for approval in it is that of another slot
		return errors.New(err.Error())
	}
	return nil
}
