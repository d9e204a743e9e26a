package restoreflow

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// After the cluster is restored, a node can have files that its state does not include: later ones, or those of another history. This file
// compares them with the keys that the checklist waits for, and reports the difference. The steps then only follow the checklist.

// maxReported keeps a report well below the size limit of a command.
const maxReported = 200

// compareSteps returns a step for each slot about which the files say more than the checklist knows.
func (r *round) compareSteps(ctx context.Context, list []*file) map[string]Step {
	outside := slices.DeleteFunc(ofCluster(list, r.s.Cluster.ID), func(from *file) bool { return from.isIn(r.s) })
	if len(outside) == 0 || !r.unlocked || !r.s.Unfinished() {
		return nil
	}

	found := r.f.surveyOf(ctx, outside, list)
	steps := map[string]Step{}
	for label, reports := range reportsOn(r.s, found.ends) {
		step := pending(Compare, "The node compares the keys with those in later backups.", func(ctx context.Context) error { return r.send(ctx, reports) })
		step.Slot = label
		steps[label] = r.after(step, r.attempts[step.task()])
	}

	learned := r.learnExports(found.ends)
	if learned && len(steps) == 0 {
		found.markCompared(outside)
	}
	return steps
}

// learnExports gives the ledger the records of exports in some ends, and reports whether it has stored them. A key has left, in whichever
// history that was.
func (r *round) learnExports(ends []end) bool {
	for _, e := range ends {
		if err := r.m.Ledger.Learn(e.State); err != nil {
			r.m.Log.Warn("the records of exports in a later backup are not stored yet", "file", e.FileName(), "error", err)
			return false
		}
	}
	return true
}

// A comparison is the result of compareSteps for one file. It outlasts the recovery code, so that nobody is asked for that again.
type comparison struct {
	failed error // why the file cannot be opened, although its recovery code was entered
}

func (v survey) markCompared(list []*file) {
	for _, from := range list {
		if v.covers(from) {
			from.compared.Store(&comparison{})
		}
	}
	for _, u := range v.unusable {
		if !errors.Is(u.why, errNoCode) {
			u.compared.Store(&comparison{failed: u.why})
		}
	}
}

// surveyOf is findEnds with a cache, which lasts until the files or codes change.
func (f *Flow) surveyOf(ctx context.Context, outside, all []*file) survey {
	f.planning.Lock()
	defer f.planning.Unlock()
	if f.survey == nil || !slices.Equal(f.survey.of, outside) { // the caller may have listed the files before the last one came
		f.survey = new(f.findEnds(ctx, outside, all))
		f.survey.of = outside
	}
	return *f.survey
}

// compare sends the reports that are due, and reports whether there was one. It needs nobody to continue the flow, so that the checklist
// cannot end without them.
func (r *round) compare(ctx context.Context, list []*file) bool {
	for _, step := range r.compareSteps(ctx, list) {
		if step.State != Pending {
			continue
		}
		return r.work([]Step{step}, func() {
			if err := step.do(ctx); err != nil {
				r.record(step.task(), attemptOf(err))
			}
		})
	}
	return false
}

func (r *round) send(ctx context.Context, reports []commands.ExpectKeys) error {
	for _, report := range reports {
		for first := 0; first == 0 || first < len(report.Keys); first += maxReported { // a report without keys is sent too
			part := report
			part.Keys = report.Keys[first:min(first+maxReported, len(report.Keys))]
			if err := r.m.Apply(ctx, &part, r.m.Self()); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportsOn returns what some ends say beyond the checklist of s, by slot. If one of them continues the restored backup, it alone
// decides which keys are wanted. The keys of all others are offered.
func reportsOn(s *state.State, ends []end) map[string][]commands.ExpectKeys {
	after := s.Backup.After
	origin, known := s.Whole().EntryAt(after.Seq)
	continues := func(e end) bool {
		entry, kept := e.State.EntryAt(origin.Seq)
		return known && kept && entry.Hash == origin.Hash && !e.isAttemptAt(after)
	}

	newest := slices.IndexFunc(ends, continues)
	if newest >= 0 && slices.ContainsFunc(ends[newest+1:], continues) { // nobody has chosen between them
		newest = -1
	}

	reports := map[string][]commands.ExpectKeys{}
	for i, e := range ends {
		labels := slices.AppendSeq(slices.Collect(maps.Keys(e.State.Slots)), maps.Keys(after.Slots))
		for _, label := range slices.Compact(slices.Sorted(slices.Values(labels))) {
			if report, due := e.reportOn(s, label, i == newest); due {
				reports[label] = append(reports[label], report)
			}
		}
	}
	return reports
}

// isAttemptAt reports whether an end is from another, unfinished restore that began where this one did, or later. What it has not
// restored says nothing about the lost cluster.
func (e end) isAttemptAt(ours *model.Restored) bool {
	theirs := e.State.Backup.After
	return e.State.Unfinished() && (theirs.Backup == ours.Backup || theirs.Seq >= ours.Seq)
}

// reportOn compares the keys of one slot, and reports whether the checklist has to learn of the result.
func (e end) reportOn(s *state.State, label string, newest bool) (report commands.ExpectKeys, due bool) {
	recorded, known := s.Backup.After.Slots[label]
	was := e.State.Slots[label].VacancyAfterLoss(e.Node)
	report = commands.ExpectKeys{Slot: label, Mode: was.Mode, Module: was.Module, File: e.FileName(), Isolated: e.State.Slots[label].Isolated,
		Access: state.LostAccessOf(e.State, label)}

	// Another node may have reported a later file, or one of another history. Then this one only offers its keys.
	newest = newest && (recorded.AsOf == 0 || e.State.Includes("", recorded.AsOf, recorded.AsOfHash))
	if newest {
		report.AsOf = e.Audit.Seq
		report.Hash = e.Audit.Hash
	}

	for id, k := range e.keys {
		if _, destroyed := s.Destruction(label, id.fingerprint); id.slot != label || destroyed {
			continue
		}

		before, listed := recorded.Keys[id.fingerprint]
		differs := before.GivenUp || (before.Offered && !k.Offered) || before.Label != k.Label || before.Latest.Editions != k.Latest.Editions
		if !listed || (newest && (differs || k.Tightens(before))) {
			report.Keys = append(report.Keys, model.ExpectedKey{Fingerprint: id.fingerprint, Key: k})
		}
	}

	for fp, before := range recorded.Keys {
		if _, wanted := e.keys[slotKey{label, fp}]; newest && !wanted && !before.GivenUp && !before.Offered {
			report.Keys = append(report.Keys, model.ExpectedKey{Fingerprint: fp, Key: model.LostKey{GivenUp: true}})
		}
	}

	return report, len(report.Keys) > 0 || (known && report.AsOf > recorded.AsOf)
}

// uncompared returns a file with keys of a slot that the restored state does not include, and whose recovery code is missing. It returns
// nil if there is none.
func (r *round) uncompared(label string) *file {
	for _, from := range r.files {
		if from.hasSlot(label) && from.compared.Load() == nil && !from.isIn(r.s) && !r.f.hasCode(from.Domain) {
			return from
		}
	}
	return nil
}

// leftOut names the keys of a slot that are not imported because a later backup has given them up.
func (r *round) leftOut(label string) []string {
	why := gaps{}
	for fp, k := range r.s.Backup.After.Slots[label].Keys {
		if k.GivenUp && !k.Dismissed && !r.s.KeyRevived(label, fp) {
			why.add(source{FoundKey: slotKey{label, fp}.wanted(k)}, "left out, because a later backup says that it was destroyed or removed")
		}
	}
	return why.sentences()
}

// unreadable says which files with keys of a slot cannot be compared although their recovery code was entered.
func (r *round) unreadable(label string) (problems []string) {
	outside := func(from *file) bool { return from.hasSlot(label) && !from.isIn(r.s) }
	for _, from := range r.files {
		if c := from.compared.Load(); c != nil && c.failed != nil && outside(from) {
			problems = append(problems, from.FileName()+" is newer or of another history, but cannot be used: "+c.failed.Error())
		}
	}
	return problems
}
