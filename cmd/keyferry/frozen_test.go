package main

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// leaderFreezes stops the leader's process in the middle of its work. The other nodes go on while it sleeps, also with what
// it was asked last; when it wakes up it follows.
func leaderFreezes(t *testing.T, d *testDemo) {
	leader := -1
	d.settle(t, "somebody leads", func() bool {
		for i, n := range d.Nodes {
			if asJSON[api.Status](t, d, i, "status").Leader == n.Name {
				leader = i
			}
		}
		return leader >= 0
	})
	other, pid := (leader+1)%len(d.Nodes), d.Nodes[leader].PID
	hsmtest.Freeze(t, pid)
	defer syscall.Kill(pid, syscall.SIGCONT)
	began := time.Now()
	d.must(t, other, "", "apps", "add", "while-it-sleeps", "--slot", d.Slots[0].Label)
	t.Logf("%s was replaced, and the change made, after %v", d.Nodes[leader].Name, time.Since(began))
	if s := asJSON[api.Status](t, d, other, "status"); s.Leader == d.Nodes[leader].Name || !s.Quorum {
		t.Errorf("while %s sleeps: %+v", d.Nodes[leader].Name, s)
	}
	syscall.Kill(pid, syscall.SIGCONT)
	d.settle(t, "the old leader follows and has the change", func() bool {
		list, err := d.keyferry(leader, "", "apps")
		s := asJSON[api.Status](t, d, leader, "status")
		return err == nil && strings.Contains(list, "while-it-sleeps") && s.Quorum && s.Leader != d.Nodes[leader].Name
	})
	d.must(t, leader, "", "apps", "remove", "while-it-sleeps")
}
