package restoreflow

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func (m *machine) nextImport() Step {
	r := m.round()
	return r.importStep(slot, r.missingKeys()[slot])
}

func TestWhichKeysAreStillMissing(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey, webKey)
	dismissed := restored(lost)
	dismissed.Backup.After.Slots[slot].Keys[webKey.Fingerprint] = model.LostKey{Dismissed: true}

	for _, c := range []struct {
		name  string
		state *state.State
		want  []string
	}{
		{"none is back", restored(lost), []string{"root", "web"}},
		{"another node has one", withToken(restored(lost), "node2", webKey), []string{"root"}},
		{"a token that was not read yet is said to have one", statetest.WithKey(restored(lost), slot, "node1", webKey), []string{"root", "web"}},
		{"one was dismissed", dismissed, []string{"root"}},
		{"one was destroyed", withDestroyed(restored(lost), webKey), []string{"root"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			for _, k := range newMember(t, c.state).round().missingKeys()[slot] {
				got = append(got, k.Label)
			}

			slices.Sort(got)
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestKeyComesFromTheFileWithItsLastName(t *testing.T) {
	t.Parallel()
	before := lostCluster(rootKey)
	lost := later(statetest.WithKey(before, slot, "node2", renamed(rootKey, "root-2025")))
	m := newMember(t, restored(lost))
	m.add(archive{state: lost, node: "node1", day: 2}) // the new name had not reached it
	want := m.add(archive{state: lost, node: "node2", day: 1})
	m.unlock(recoveryCode)

	step := m.nextImport()
	checkStep(t, step, Pending, "", "imports and verifies 1 key")
	if step.from == nil || step.from.FileName() != want {
		t.Errorf("the key comes from %+v, want %s", step.from, want)
	}
}

func TestImportSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	m := newMember(t, restored(lost))
	checkStep(t, m.nextImport(), Waiting, Files, "root: not in these files")

	m.add(archive{state: lost, code: otherCode})
	checkStep(t, m.nextImport(), Waiting, RecoveryCode, model.CheckValue(digestOf(otherCode)))

	m.unlock(recoveryCode)
	checkStep(t, m.nextImport(), Waiting, RecoveryCode, model.CheckValue(digestOf(otherCode)))

	m.unlock(otherCode)
	checkStep(t, m.nextImport(), Pending, "", "imports and verifies 1 key")

	m.Stop()
	checkStep(t, m.nextImport(), Waiting, RecoveryCode, model.CheckValue(digestOf(otherCode)))
}

func TestFailedKeyHoldsUpNoOtherKey(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey, webKey)
	m := newMember(t, restored(lost))
	m.add(archive{state: lost})
	m.unlock(recoveryCode)
	m.answer(cleo, Answers{})
	m.round().record(task{slotKey{slot, webKey.Fingerprint}, Import}, attempt{ended: longAgo, problem: "the token is full"})

	if got := m.nextImport().keys; !slices.Equal(got, []string{rootKey.Fingerprint}) {
		t.Errorf("the step imports %q, want only the root key", got)
	}

	m.replica.state = withToken(m.replica.state, "node1", rootKey)
	checkStep(t, m.nextImport(), Failed, Files, "web: the token is full.")

	m.answer(cleo, Answers{})
	checkStep(t, m.nextImport(), Pending, "", "imports and verifies 1 key")
}

// A request for cards that nobody has would hold up the other files.
func TestFileThatNeedsReplacedCardsComesLast(t *testing.T) {
	t.Parallel()
	s := lostCluster()
	s.Backup.Cards = model.BackupCards{Need: 1, Lock: []byte(`"current"`), Known: []model.BackupCard{{Share: 1}}}
	fileOf := func(node, clusterID, level, lock string) *file {
		return &file{Manifest: backup.Manifest{Node: node, Cluster: backup.Cluster{ID: clusterID}, Level: level, Lock: []byte(lock),
			Domain: s.Backup.Code.Digest(), Vouch: []byte{1}}}
	}
	list := []*file{
		fileOf("replaced cards", s.Cluster.ID, backup.LevelCards, `"replaced"`),
		fileOf("another cluster", "another", backup.LevelSecret, `"code"`),
		fileOf("current cards", s.Cluster.ID, backup.LevelCards, `"current"`),
		fileOf("no cards", s.Cluster.ID, backup.LevelSecret, `"code"`),
	}

	var got []string
	for _, f := range candidates(list, s) {
		got = append(got, f.Node)
	}
	if want := []string{"current cards", "no cards", "replaced cards"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
