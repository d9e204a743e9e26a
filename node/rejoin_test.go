package node

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
)

func stopAll(members ...*Member) {
	for _, m := range members {
		m.Trail.SignLast() // while they have a majority, for which the last one would wait
	}
	for _, m := range members {
		m.node.Close()
	}
}

func reopenAll(t *testing.T, members []*Member) {
	t.Helper()
	for i, m := range members {
		members[i] = reopened(t, m)
	}
}

// snapshotMachines copies the data and the tokens of nodes that are closed, and returns a function that puts them back.
func snapshotMachines(t *testing.T, members ...*Member) (rollBack func()) {
	t.Helper()
	saved := t.TempDir()
	each := func(do func(machine, copied string) error) {
		for _, m := range members {
			if err := do(filepath.Dir(m.node.cfg.Dir), filepath.Join(saved, m.Name())); err != nil {
				t.Fatal(err)
			}
		}
	}

	each(func(machine, copied string) error { return exec.Command("cp", "-a", machine, copied).Run() })
	return func() {
		each(func(machine, copied string) error {
			return errors.Join(os.RemoveAll(machine), exec.Command("cp", "-a", copied, machine).Run())
		})
	}
}

// awaitWhole waits until all nodes have a majority, reach each other and have the same data.
func awaitWhole(t *testing.T, members []*Member) {
	t.Helper()
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" works with all others", func() bool {
			return m.Cluster.Status().Quorum && !slices.ContainsFunc(members, func(o *Member) bool { return !m.Peers.Seen(o.Name()).Connected() })
		})
	}
	nodetest.Eventually(t, "all have the same data", func() bool { return members[0].Peers.Compare(t.Context()).Agree })
}

// split returns a cluster in which node2 and node3 were rolled back. Only node1 knows the key "lost", and the slot "later" with its key. It alone has the
// record of an export, too.
func split(t *testing.T) []*Member {
	t.Helper()
	members := newCluster(t, 3)
	newSlot(t, members, "payments", model.Generated)
	if err := members[0].Sync.SetPolicy(t.Context(), console, "payments", model.SyncPolicy{Mode: model.Automatic}, nil); err != nil {
		t.Fatal(err)
	}

	stopAll(members[1:]...)
	rollBack := snapshotMachines(t, members[1:]...)
	reopenAll(t, members[1:])
	awaitWhole(t, members)
	newSlot(t, members[:1], "later", model.Generated)
	newKey(t, members[0], "later", ecKey("in-later"))
	newKey(t, members[0], "payments", ecKey("lost"))
	waitFor(t, members[0], "in-later", "node1", coverage.Present)
	waitFor(t, members[0], "lost", "node1", coverage.Present)

	exported := model.Exported{Key: "exported", Slot: "payments", Recipient: "cloud", Fingerprint: strings.Repeat("ab", 32), Time: time.Now().UTC(),
		Result: model.Done}
	adopt := &commands.AdoptExported{Slot: "payments", Exported: []model.Exported{exported}}
	if err := members[0].host.Apply(t.Context(), adopt, members[0].self()); err != nil {
		t.Fatal(err)
	}

	stopAll(members...)
	rollBack()
	reopenAll(t, members[1:])
	nodetest.Eventually(t, "node2 and node3 make a change", func() bool { return members[1].SetVote(t.Context(), console, "node3", true) == nil })

	members[0] = reopened(t, members[0])
	for _, pair := range [][2]int{{0, 1}, {0, 2}, {1, 0}, {2, 0}} {
		other := members[pair[1]].Name()
		m := members[pair[0]]
		nodetest.Eventually(t, m.Name()+" knows that "+other+" differs", func() bool { return m.Peers.Seen(other).Obstacle == acts.Diverged })
	}
	return members
}

// rejoined has nodes give up their history, checks the files that they save, and restarts them.
func rejoined(t *testing.T, members []*Member) {
	t.Helper()
	for i, m := range members {
		done, err := m.Rejoin(t.Context(), console)
		if err != nil {
			t.Fatal(err)
		}
		if len(done.Pending) != len(members)-i-1 {
			t.Errorf("after %s, these must still give up their data: %v", m.Name(), done.Pending)
		}

		f, err := os.Open(done.AuditFile)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		if v, err := audit.Verify(f, m.Identity.Owner()); err != nil || !v.Intact() || v.Entries != len(m.State().Audit) {
			t.Errorf("the audit log of %s: %+v, %v", m.Name(), v, err)
		}
	}
}

// wantsNoAlarm checks that the nodes have recorded their step, and that none suspects a forgery.
func wantsNoAlarm(t *testing.T, members []*Member, rejoins int) {
	t.Helper()
	nodetest.Eventually(t, "the audit log has each rejoin", func() bool {
		other := func(e model.Entry) bool { return e.Act != "cluster.rejoin" || e.Result != model.Done }
		return len(slices.DeleteFunc(slices.Clone(members[0].State().Audit), other)) == rejoins
	})
	alarm := func(e model.Entry) bool { return e.Alert != "" && e.Alert != model.AlertHSM } // a token that was rolled back may have lost a key
	for _, m := range members {
		if i := slices.IndexFunc(m.State().Audit, alarm); i >= 0 || m.Trail.Damage() != "" {
			t.Errorf("%s: alert at %d; damage %q", m.Name(), i, m.Trail.Damage())
		}
	}
}

// wantsOneLoss checks that the cluster records one rejoin, however many nodes took part, and has the record of the export.
func wantsOneLoss(t *testing.T, m *Member) {
	t.Helper()
	nodetest.Eventually(t, "the cluster knows of the lost history and of the export", func() bool {
		list := m.Exports.List(m.State())
		return len(list.Gaps) > 0 && len(list.Exported) == 1
	})
	if events := histories.Of(m.State()); len(events) != 1 || events[0].Cause != model.LostInRejoin || events[0].After == 0 {
		t.Errorf("the lost history: %+v", events)
	}
}

func TestRejoinMinority(t *testing.T) {
	t.Parallel()
	members := split(t)
	one := members[0]
	two := members[1]
	if one.Cluster.Status().Quorum || two.Peers.Seen("node1").Answers || !isOpenHere(t, one, "payments") {
		t.Error("node1 takes part, or has closed its slot")
	}
	if v, err := one.Recovery.Remains(console.Actor); err != nil || !strings.Contains(v.Obstacle, "majority of the nodes is running") {
		t.Errorf("node1 can be forced to continue: %+v, %v", v, err)
	}

	s, err := one.Divergence.Split(t.Context(), console.Actor)
	if err != nil || s == nil {
		t.Fatalf("%v, %v", s, err)
	}
	if len(s.Keys) != 2 || s.Keys[1].Key.Label != "lost" || len(s.Changes) != 2 || s.Changes[0].Object != "slot/later" || len(s.Others) != 2 {
		t.Errorf("only on node1: %+v", s)
	}

	rejoined(t, members[:1])
	if _, err := two.Rejoin(t.Context(), console); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "already given up") {
		t.Errorf("both sides give up their data: %v", err)
	}

	stopAll(one)
	members[0] = reopened(t, one)
	awaitWhole(t, members)
	waitFor(t, two, "lost", "node3", coverage.Present)
	waitFor(t, two, "in-later", "node1", coverage.Present)
	wantsNoAlarm(t, members, 1)
	wantsOneLoss(t, two)
	if _, err := two.Rejoin(t.Context(), console); !acts.IsRefusal(err) {
		t.Errorf("a node of a healthy cluster gives up its data: %v", err)
	}
}

func TestRejoinMajority(t *testing.T) {
	t.Parallel()
	members := split(t)
	rejoined(t, members[1:])
	stopAll(members[1:]...)
	reopenAll(t, members[1:])
	awaitWhole(t, members)
	waitFor(t, members[2], "in-later", "node1", coverage.Present)
	wantsNoAlarm(t, members, 2)
	wantsOneLoss(t, members[0])
}
