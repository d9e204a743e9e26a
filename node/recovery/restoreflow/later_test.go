package restoreflow

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// reported lets the machine compare its files, and describes the keys that it reports.
func (m *machine) reported() (keys []string) {
	labels := map[string]string{rootKey.Fingerprint: "root", webKey.Fingerprint: "web", key("leaked").Fingerprint: "leaked"}
	m.round().compare(m.t.Context(), must(m.files.list()))
	for _, c := range m.replica.commands {
		report := c.(*commands.ExpectKeys)
		for _, e := range report.Keys {
			label := labels[e.Fingerprint]
			switch {
			case e.Key.GivenUp:
				keys = append(keys, label+" given up")
			case report.AsOf == 0:
				keys = append(keys, label+" offered")
			default:
				keys = append(keys, label+" wanted")
			}
		}
	}

	slices.Sort(keys)
	return keys
}

func TestOnlyTheNewestStateSaysWhichKeysAreWanted(t *testing.T) {
	t.Parallel()
	leaked := key("leaked")
	fork := lostCluster(rootKey)
	base := later(fork)
	between := withNewKey(base, leaked)
	dismissing := restored(base)
	dismissing.Cluster.Generation = "attempt"
	dismissing.Backup.After.Slots[slot].Keys[rootKey.Fingerprint] = model.LostKey{Dismissed: true}

	for _, c := range []struct {
		name  string
		files []*state.State
		want  []string
	}{
		{"earlier files", []*state.State{fork, base}, nil},
		{"a key was created and destroyed in between", []*state.State{between, withNewKey(withDestroyed(between, leaked), webKey)}, []string{"web wanted"}},
		{"a key of the restored state was destroyed", []*state.State{later(withDestroyed(base, rootKey))}, []string{"root given up"}},
		{"a key was renamed", []*state.State{later(withKeys(base, renamed(rootKey, "root-2025")))}, []string{"root wanted"}},
		{"another history", []*state.State{withNewKey(withDestroyed(fork, rootKey), webKey)}, []string{"web offered"}},
		{"an attempt has dismissed a key", []*state.State{withNewPolicy(dismissing)}, nil},
		{"two later histories", []*state.State{between, withNewKey(base, webKey)}, []string{"leaked offered", "web offered"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMember(t, restored(base))
			for i, s := range c.files {
				m.add(archive{state: s, day: -i}) // the dates mislead
			}
			m.unlock(recoveryCode)

			if got := m.reported(); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestLaterBackupBringsRecordsOfExports(t *testing.T) {
	t.Parallel()
	base := lostCluster(rootKey)
	last := later(base)
	last.Exports = map[string]model.Export{"open " + slot: {Slot: slot, Keys: []string{rootKey.Fingerprint}, Fingerprint: "open"}}
	last.Removed = map[string]model.Slot{}
	for _, removed := range []model.Slot{{Label: "removed", Created: longAgo}, {Label: "isolated", Created: longAgo, Isolated: true}} {
		last.Removed[removed.ID()] = removed
	}

	last.Exported = map[string]model.Exported{}
	for _, e := range []model.Exported{
		{Slot: slot, Key: rootKey.Fingerprint, Fingerprint: "known"},
		{Slot: slot, Key: rootKey.Fingerprint, Fingerprint: "new"},
		{Slot: "removed", Key: webKey.Fingerprint, Fingerprint: "of-removed"},
		{Slot: "isolated", Key: rootKey.Fingerprint, Fingerprint: "same-key"},
		{Slot: "isolated", Key: webKey.Fingerprint, Fingerprint: "hidden"},
	} {
		e.Result = model.Done
		last.Exported[e.Key+" "+e.Fingerprint] = e
	}

	s := restored(base)
	s.Backup.After.Time = time.Now() // a slot knows the keys that it waits for only if it is older than the restore
	known := rootKey.Fingerprint + " known"
	s.Exported = map[string]model.Exported{known: last.Exported[known]}
	m := newMember(t, s)
	m.add(archive{state: last})
	m.unlock(recoveryCode)
	r := m.round()
	r.compare(t.Context(), must(m.files.list()))

	m.replica.commands = nil
	if err := r.m.Ledger.Merge(t.Context()); err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, c := range m.replica.commands {
		for _, e := range c.(*commands.AdoptExported).Exported {
			got = append(got, e.Fingerprint+" "+e.Slot+" "+e.Result)
		}
	}
	slices.Sort(got)
	want := []string{"new Slot01 done", "of-removed removed done", "open Slot01 unknown", "same-key Slot01 done"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestKeyOfAnotherHistoryWaitsForADecision(t *testing.T) {
	t.Parallel()
	fork := lostCluster()
	s := restored(later(fork))
	s.Backup.After.Slots[slot].Keys[webKey.Fingerprint] = model.LostKey{Label: "web", Offered: true}
	m := newMember(t, s)
	m.add(archive{state: withNewKey(fork, webKey)})
	m.unlock(recoveryCode)
	m.answer(cleo, Answers{})
	checkStep(t, m.nextImport(), Waiting, Decision, "web: only in another history")

	m.answer(cleo, Answers{OtherKeys: true})
	checkStep(t, m.nextImport(), Pending, "", "imports and verifies 1 key")
}

func TestLaterFileIsComparedBeforeASlotIsDone(t *testing.T) {
	t.Parallel()
	base := lostCluster(rootKey)
	s := withToken(restored(base), "node1", rootKey)
	m := newMember(t, s)
	m.add(archive{state: later(base)})
	checkStep(t, m.round().lastStep(s.Slots[slot]), Waiting, RecoveryCode, model.CheckValue(digestOf(recoveryCode)))

	recordedSlot := s.Backup.After.Slots[slot]
	recordedSlot.AsOf = state.LastAuditSeq(base) + 1
	recordedSlot.AsOfHash = later(base).Audit[recordedSlot.AsOf-1].Hash
	s.Backup.After.Slots[slot] = recordedSlot
	m.unlock(recoveryCode)
	if got := m.reported(); len(got) > 0 {
		t.Errorf("it reports %q", got)
	}

	m.Stop()
	checkStep(t, m.round().lastStep(s.Slots[slot]), Done, "", "The token has 1 key")
}

// Another node has reported the longer of two later histories.
func TestSecondLaterHistoryOnlyOffersItsKeys(t *testing.T) {
	t.Parallel()
	base := lostCluster(rootKey)
	reported := later(later(withNewPolicy(base)))
	s := restored(base)
	recordedSlot := s.Backup.After.Slots[slot]
	recordedSlot.AsOf = state.LastAuditSeq(reported)
	recordedSlot.AsOfHash = reported.Audit[recordedSlot.AsOf-1].Hash
	s.Backup.After.Slots[slot] = recordedSlot

	m := newMember(t, s)
	m.add(archive{state: withNewKey(withDestroyed(base, rootKey), webKey)})
	m.unlock(recoveryCode)
	if got := m.reported(); !slices.Equal(got, []string{"web offered"}) {
		t.Errorf("got %q, want only the offer", got)
	}
}
