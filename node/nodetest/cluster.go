package nodetest

import (
	"io"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

// Heartbeat and Silence are for nodes that share a busy process with other clusters. With the defaults, such a process's pauses
// cause elections.
const (
	Heartbeat = 2 * time.Second
	Silence   = time.Second
)

// NoBackupFollows is a node.Config.BackupQuiet that no test outlasts, even if it opens a slot, which shortens the wait 50 times.
const NoBackupFollows = 1000 * time.Hour

// A Replica is a node with its copy of the replicated state.
type Replica interface {
	Name() string
	State() *state.State
}

// CatchUp waits until the others know what one node knows now. A test that writes on one node and reads on another needs it:
// followers learn of a change up to 100 ms after the leader.
func CatchUp[R Replica](t testing.TB, with R, others ...R) {
	t.Helper()
	index := with.State().Index
	for _, o := range others {
		Eventually(t, o.Name()+" knows what "+with.Name()+" knows", func() bool { return o.State().Index >= index })
	}
}

// selfTested caches the result of the first self-test of SoftHSM.
var selfTested struct {
	sync.Mutex
	found []hsm.Ability
}

// SelfTestOnce returns a node.Config.SelfTest that tests SoftHSM once for all nodes of this process, and other libraries each
// time. The self-test generates RSA keys, which takes longer than everything else that a new node does.
func SelfTestOnce(softHSM string) func(string, func() ([]hsm.Ability, error)) ([]hsm.Ability, error) {
	return func(path string, test func() ([]hsm.Ability, error)) ([]hsm.Ability, error) {
		if path != softHSM {
			return test()
		}
		selfTested.Lock()
		defer selfTested.Unlock()
		if selfTested.found != nil {
			return selfTested.found, nil
		}
		found, err := test()
		if err == nil {
			selfTested.found = found
		}
		return found, err
	}
}

// Output is t.Output for nodes, whose goroutines may still log after the test has ended. Those lines are dropped.
func Output(t testing.TB) io.Writer {
	o := &output{to: t.Output()}
	t.Cleanup(func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.to = io.Discard
	})
	return o
}

type output struct {
	mu sync.Mutex
	to io.Writer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.to.Write(p)
}
