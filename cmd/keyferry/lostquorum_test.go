package main

import (
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/recovery"
)

// lostQuorum loses all nodes but node1 for good, and forces that one to rule by the command line. Its daemon is killed just
// before that is decided, and just after: it finds the old cluster, and then the new one. Then node2 comes back.
func lostQuorum(t *testing.T, d *testDemo) {
	for i := range d.Nodes {
		syscall.Kill(d.Nodes[i].PID, syscall.SIGKILL)
		waitGone(t, d.Nodes[i].PID)
	}
	first := d.daemon(t, 0)
	var left recovery.Remains
	d.settle(t, "node1 answers without a majority", func() bool {
		out, err := d.keyferry(0, "", "cluster", "recover")
		return err == nil && strings.Contains(out, "--force")
	})
	left = asJSON[recovery.Remains](t, d, 0, "cluster", "recover")
	d.says(t, 0, "--force", "", "cluster", "recover", "--behind")
	d.says(t, 0, left.Sentence, "", "cluster", "recover", "--force")
	d.says(t, 0, "exactly", strings.ToLower(left.Sentence)+"\n", "cluster", "recover", "--force")
	for _, step := range []string{"force: before", "force: decided"} {
		if err := setSteps(d.conf(0), step); err != nil {
			t.Fatal(err)
		}
		if out, err := d.keyferry(0, left.Sentence+"\n", "cluster", "recover", "--force"); err == nil {
			t.Fatalf("%s: the daemon goes on: %s", step, out)
		}
		if state := first.wait(); !strings.Contains(state, "killed") {
			t.Fatalf("%s: the daemon ended so: %s", step, state)
		}
		first = d.daemon(t, 0)
		d.settle(t, "node1 answers again", func() bool { _, err := d.keyferry(0, "", "status"); return err == nil })
		if s := asJSON[api.Status](t, d, 0, "status"); (len(s.Nodes) == 1) != (step == "force: decided") {
			t.Errorf("%s: %d nodes are in the cluster", step, len(s.Nodes))
		}
	}
	d.settle(t, "node1 rules", func() bool { return asJSON[api.Status](t, d, 0, "status").Quorum })
	d.must(t, 0, "", "slots", "create", "after")
	d.says(t, 0, "the only one", left.Sentence+"\n", "cluster", "recover", "--force")
	d.daemon(t, 1)
	d.settle(t, "node2 says that it was left behind", func() bool {
		out, err := d.keyferry(1, "", "status")
		return err == nil && strings.Contains(out, "node1 was forced to continue without this node")
	})
	d.says(t, 1, "left behind", "", "slots", "create", "more", "--node", "node2")
}
