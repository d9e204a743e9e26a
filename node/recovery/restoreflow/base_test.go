package restoreflow

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestAuditChainDecidesWhichBackupIsTheLatest(t *testing.T) {
	t.Parallel()
	earlier := lostCluster(rootKey)
	latest := later(earlier)

	for name, day := range map[string]int{"the clocks agree": 3, "the node that was cut off has the newer file": 1} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.add(archive{state: earlier, node: "node1", day: 2})
			want := m.add(archive{state: latest, node: "node2", day: day})

			if p := m.unlockedPlan(); p.Files[0].Name != want || p.Cluster.Node != "node2" {
				t.Errorf("the plan restores %s of %s, want %s", p.Files[0].Name, p.Cluster.Node, want)
			}
		})
	}
}

func TestPlanFollowsAFileThatIsAddedLater(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	earlier := lostCluster(rootKey)
	m.add(archive{state: earlier})
	m.unlockedPlan()

	want := m.add(archive{state: later(earlier), day: 1})
	if got := m.view(console).Plan.Files[0].Name; got != want {
		t.Errorf("the plan restores %s, want %s", got, want)
	}
}

func TestPlanWarnsOfFilesThatItCannotUse(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	stranger := *lost
	stranger.Cluster.ID = "another"

	for _, c := range []struct {
		name  string
		other archive
		want  string
	}{
		{"a later one with another code", archive{state: later(lost), day: 2, code: otherCode},
			"needs the recovery code with the check value " + model.CheckValue(digestOf(otherCode))},
		{"a later one whose parts do not fit", archive{state: later(lost), day: 2, node: "node9", signer: newSigner("node9")}, "cannot be used"},
		{"one of another cluster", archive{state: &stranger, node: "node2", code: otherCode}, "Not used: 1 file of another cluster."},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			want := m.add(archive{state: lost, day: 1})
			m.add(c.other)

			p := m.unlockedPlan()
			checkText(t, "warnings", p.Warnings, c.want)
			if len(p.Files) != 1 || p.Files[0].Name != want {
				t.Errorf("the plan uses %v, want only %s", p.Files, want)
			}
		})
	}
}

// Only a node's own backup has the codes for its HSM. They are of no use with a state in which its tokens have changed.
func TestSurvivingHSMNeedsAStateThatFitsItsBackup(t *testing.T) {
	t.Parallel()
	own := lostCluster(rootKey)
	for _, c := range []struct {
		name     string
		latest   *state.State
		restores string
		warning  string
	}{
		{"its tokens are unchanged", later(own), "node2", ""},
		{"a code was changed", withSeats(later(own), func(s *model.Seat) { s.CodeSince = longAgo }), "node1", "does not fit the last backup of node1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			m.hsmOf = "node1"
			m.add(archive{state: own, node: "node1"})
			m.add(archive{state: c.latest, node: "node2", day: 1})

			p := m.unlockedPlan()
			checkText(t, "warnings", p.Warnings, c.warning)
			if p.Cluster.Node != c.restores || !p.Cluster.SameHSM {
				t.Errorf("got %+v, want the state of %s on the same HSM", p.Cluster, c.restores)
			}
		})
	}
}
