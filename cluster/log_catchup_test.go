package cluster

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

func catchUp(t *testing.T, m *member) (ok bool, took time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	began := time.Now()
	return m.CatchUp(ctx), time.Since(began)
}

func TestCatchUpWithLeader(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.watch = true
		w.grow(3)
		write := func() uint64 {
			_, hash := model.NewJoinCode()
			leader := w.leader()
			w.apply(leader.name, &commands.AddInvite{Hash: hash, Seconds: 3600}, anna)
			return leader.State().Index
		}

		lagged := 0
		for range 5 {
			index := write()
			for _, m := range w.nodes {
				if m.State().Index < index {
					lagged++
				}
				var callers sync.WaitGroup
				for range 5 {
					callers.Go(func() {
						if ok, took := catchUp(t, m); !ok || m.State().Index < index || took > 10*time.Millisecond {
							t.Errorf("%s: %t after %v, at %d of %d", m.name, ok, took, m.State().Index, index)
						}
					})
				}
				callers.Wait()
			}
		}

		if lagged == 0 {
			t.Error("no follower lagged, so nothing was tested")
		}

		// After an election, the last entry is not a command.
		old := w.leader()
		w.isolate(old.name, true)
		w.wait("another node leads", func() bool { return w.leads(old.name) })
		w.wait("the old leader steps down", func() bool { return !old.Status().Quorum })
		for _, m := range w.nodes {
			w.wait("the leader is known", func() bool { return m == old || m.Status().Quorum })
			if ok, took := catchUp(t, m); ok != (m != old) || took > 100*time.Millisecond {
				t.Errorf("%s: %t after %v, with %s cut off", m.name, ok, took, old.name)
			}
		}
	})
}
