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

// An opening is a backup key for which the flow has asked for smart cards. A person can have only one at a time: opening another backup key
// would end it, and its cards would be needed again.
type opening struct {
	id     string // of the restore.Opened
	action Action
	from   *file // nil for a key domain, whose ceremony runs with the last card
	slots  []string
}

// covers reports whether the opening was made for a step. o may be nil.
func (o *opening) covers(s Step) bool {
	return o != nil && s.Action == o.action && s.from == o.from && slices.Contains(o.slots, s.Slot)
}

// dropOpening makes the steps of the opening ask for cards again.
func (s *session) dropOpening() {
	if s.open != nil {
		for _, label := range s.open.slots {
			delete(s.attempts, task{slotKey{slot: label}, s.open.action})
		}
	}
	s.open = nil
}

// takeTurns holds back the steps that open a backup key, as long as an opening is in use.
func (r *round) takeTurns(steps []Step) {
	if r.open == nil {
		return
	}

	opens := func(s Step) bool { return s.Action == Relock || s.Action == Join || s.from != nil }
	opened, err := r.m.Restores.Opened(r.actor, r.open.id)
	for i, s := range steps {
		if err != nil && r.open.covers(s) { // asking again could replace a backup that the person has opened by hand
			steps[i].State = Failed
			steps[i].Need = ""
			steps[i].Problems = []string{"the request for smart cards has ended: continue to ask again"}
		}
	}

	inUse := slices.ContainsFunc(steps, func(s Step) bool { return opens(s) && r.open.covers(s) && s.State != Failed })
	if err != nil || !inUse || (opened.Cards.Missing == 0 && r.open.from == nil) {
		r.open = nil
		return
	}
	if opened.Cards.Missing > 0 {
		r.cards = &opened
	}

	for i, s := range steps {
		switch own := r.open.covers(s); {
		case !opens(s):
		case own && r.cards != nil:
			steps[i].State = Waiting
			steps[i].Need = Cards
			steps[i].Problems = nil
			steps[i].Text = s.Text + " This needs smart cards."
		case !own && s.State == Pending:
			steps[i].State = Waiting
			steps[i].Need = Cards
			steps[i].Text = s.Text + " The smart cards are in use for another slot first."
		}
	}
}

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

// importStep imports the keys of the best file that has some. When no file has more, it says what is left.
func (r *round) importStep(label string, missing []source) Step {
	left := waiting(Import, Files, "Not restored: "+text.Plural(len(missing), "key")+".")
	why := gaps{}
	byFile := map[*file][]string{}
	locked := ""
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

	from := r.files[slices.IndexFunc(r.files, func(f *file) bool { return len(byFile[f]) > 0 })]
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

	opened, err := r.openFile(ctx, steps[0], slots)
	if err == nil && opened.Cards != nil && opened.Cards.Missing > 0 {
		r.update(func(s *session) { s.open = &opening{opened.ID, Import, steps[0].from, slots} })
		return
	}
	if err == nil {
		err = r.restore(ctx, opened, results)
	}

	for k, a := range results {
		if a.ended.IsZero() {
			a = attemptOf(cmp.Or(err, errors.New("the import has left it out")))
		}
		r.record(task{k, Import}, a)
	}
}

func (r *round) openFile(ctx context.Context, step Step, slots []string) (restore.Opened, error) {
	if r.open.covers(step) {
		return r.m.Restores.Opened(r.actor, r.open.id)
	}
	from, size, err := files.OpenRegular(step.from.path)
	if err != nil {
		return restore.Opened{}, err
	}
	defer from.Close()
	return r.m.Restores.Open(ctx, callers.Unreviewed(r.actor), from, size, r.f.code(step.from.Domain), nil, slots...)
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

	approvals := false
	for _, s := range opened.Slots {
		for _, k := range s.Keys {
			if why := cmp.Or(s.Problem, k.Why, k.Skipped()); k.Approval != "" {
				approvals = true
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

	if !approvals { // each part can be imported only once
		r.update(func(s *session) { s.open = nil })
	}
	if err != nil { // not wrapped: a request for approval in it is that of another slot
		return errors.New(err.Error())
	}
	return nil
}
