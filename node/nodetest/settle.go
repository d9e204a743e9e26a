package nodetest

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// A Worker is a node with background work.
type Worker interface {
	Replica
	Pending() []string
}

// handover covers the moment in which a loop has taken a signal, and does not count as running yet.
const handover = 30 * time.Millisecond

// Settle waits until the nodes have the same state and no pending work. It does not wait for schedules, for retries, or for changes
// by other programs that a node has not noticed yet.
func Settle[W Worker](t testing.TB, nodes ...W) {
	t.Helper()
	var pending []string
	idleAt := func(index uint64) bool {
		pending = nil
		for _, n := range nodes {
			for _, task := range n.Pending() {
				pending = append(pending, n.Name()+": "+task)
			}
			if n.State().Index != index {
				pending = append(pending, n.Name()+": replication")
			}
		}
		return len(pending) == 0
	}
	if !await.Within(2*time.Minute, func() bool {
		index := nodes[0].State().Index
		if !idleAt(index) {
			return false
		}
		time.Sleep(handover)
		return idleAt(index)
	}) {
		t.Fatalf("the nodes still have work: %q", pending)
	}
}
