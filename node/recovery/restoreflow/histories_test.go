package restoreflow

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func withNewKey(s *state.State, h model.Held) *state.State {
	return recorded(withKeys(s, h), model.Entry{Act: "key.create", Object: "key/" + h.Label, Actor: cleo})
}

func withNewPolicy(s *state.State) *state.State {
	return recorded(s, model.Entry{Act: "policy.set", Object: "policy/key.destroy", Actor: sam})
}

// trial returns the state of an unfinished restore of the backup with an ID.
func trial(lost *state.State, id string) *state.State {
	s := withToken(restored(lost), "node1", rootKey)
	s.Cluster.Generation = "trial"
	s.Backup.After.Backup = id
	return later(recorded(s, model.Entry{Act: "slot.create", Actor: console}))
}

const originID = "0123456789abcdef0123456789abcdef"

func TestPersonChoosesAmongHistories(t *testing.T) {
	t.Parallel()
	fork := lostCluster(rootKey)
	m := newMachine(t)
	m.add(archive{state: fork})
	withKey := m.add(archive{state: withNewKey(fork, webKey), day: 1})
	withPolicy := m.add(archive{state: later(later(withNewPolicy(fork))), day: 2})

	p := m.unlockedPlan()
	if _, unlocked := m.node.Upload.Unlocked(); unlocked || p.History != "" || p.Cluster.Obstacle == "" || len(p.Histories) != 2 {
		t.Fatalf("got %+v, want two histories and nothing to commit", p)
	}

	first := p.Histories[0]
	second := p.Histories[1]
	if first.File.Name != withPolicy || len(first.Keys) != 0 || first.Changed != 1 || first.Changes[0].Act != "policy.set" {
		t.Errorf("the first history is %+v, want only the policy", first)
	}
	if second.File.Name != withKey || !slices.Equal(second.Keys, []string{slot + "/web"}) {
		t.Errorf("the second history is %+v, want the key", second)
	}

	if err := m.ChooseHistory("none"); err == nil {
		t.Error("an unknown history was chosen")
	}
	for _, c := range []struct {
		name, file, warning string
		keys                int
	}{
		{first.ID, withPolicy, "Only another history has " + slot + "/web", 1},
		{withKey, withKey, "The changes of another history are not restored", 2},
	} {
		if err := m.ChooseHistory(c.name); err != nil {
			t.Fatal(err)
		}
		p := m.view(console).Plan
		checkText(t, "warnings", p.Warnings, c.warning)
		if p.Files[0].Name != c.file || p.Slots[0].Keys != c.keys || p.Cluster.Obstacle != "" {
			t.Errorf("%s: got %+v, want %d keys from %s", c.name, p, c.keys, c.file)
		}
	}
}

func TestWhichHistoryNeedsNoQuestion(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	rehearsal := withNewKey(trial(lost, originID), webKey)
	rehearsal.Backup.After.Rehearsal = true

	for _, c := range []struct {
		name    string
		other   *state.State
		hsmOf   string
		isUsed  bool
		warning string
	}{
		{"an abandoned restore", trial(lost, originID), "", false, "an earlier restore that was not finished"},
		{"one whose HSM this machine has", trial(lost, originID), "node1", true, "To begin again"},
		{"one with a change", withNewPolicy(trial(lost, originID)), "", true, "To begin again"},
		{"one with a key of a program", withKeys(trial(lost, originID), webKey), "", true, "To begin again"},
		{"a rehearsal", rehearsal, "", false, "from a rehearsal"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			m.hsmOf = c.hsmOf
			want := m.add(archive{state: lost, id: originID})
			other := m.add(archive{state: c.other, day: 1})
			if c.isUsed {
				want = other
			}

			p := m.unlockedPlan()
			checkText(t, "warnings", p.Warnings, c.warning)
			if len(p.Histories) > 0 || len(p.Files) != 1 || p.Files[0].Name != want {
				t.Errorf("got %+v, want %s", p, want)
			}
		})
	}
}

// A longer chain and a later date do not make up for a key.
func TestHistoryWithNothingOfItsOwnIsSetAside(t *testing.T) {
	t.Parallel()
	fork := lostCluster(rootKey)
	m := newMachine(t)
	want := m.add(archive{state: withNewKey(fork, webKey)})
	m.add(archive{state: later(later(later(fork))), day: 9})

	p := m.unlockedPlan()
	checkText(t, "warnings", p.Warnings, "no key and no change that the others lack")
	if len(p.Histories) > 0 || p.Files[0].Name != want {
		t.Errorf("got %+v, want %s", p, want)
	}
}

func TestRehearsalIsNeverTheBase(t *testing.T) {
	t.Parallel()
	rehearsal := trial(lostCluster(rootKey), originID)
	rehearsal.Backup.After.Rehearsal = true
	m := newMachine(t)
	name := m.add(archive{state: rehearsal})
	m.unlock(recoveryCode)
	if err := m.ChooseHistory(name); err != nil {
		t.Fatal(err)
	}

	_, err := m.View(t.Context(), console)
	if err == nil {
		t.Fatal("there is a plan")
	}
	checkText(t, "error", []string{err.Error()}, "is from a rehearsal")
}

func TestKeyThatOneHistoryHasDestroyedIsNoAssetOfTheOther(t *testing.T) {
	t.Parallel()
	fork := lostCluster(rootKey)
	m := newMachine(t)
	m.add(archive{state: later(later(withDestroyed(fork, rootKey))), day: 1})
	other := m.add(archive{state: withNewKey(fork, webKey)})

	h := m.unlockedPlan().Histories
	if len(h) != 2 || !slices.Equal(h[0].Destroyed, []string{slot + "/root"}) || !slices.Equal(h[1].Keys, []string{slot + "/web"}) {
		t.Fatalf("got %+v, want one history that has destroyed root, and one that has web", h)
	}
	if err := m.ChooseHistory(other); err != nil {
		t.Fatal(err)
	}
	checkText(t, "warnings", m.view(console).Plan.Warnings, "Another history has destroyed "+slot+"/root")
}
