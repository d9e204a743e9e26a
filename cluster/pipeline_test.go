package cluster

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A leader can send on when it has stopped reading answers. Raft's own pipeline stands still then, for ever.
func TestPipelineUnread(t *testing.T) {
	t.Parallel()
	transport := func() *raft.NetworkTransport {
		tr, err := raft.NewTCPTransport("127.0.0.1:0", nil, 2, time.Minute, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { tr.Close() })
		return tr
	}
	from, to := transport(), transport()
	go func() {
		for {
			select {
			case call := <-to.Consumer():
				call.Respond(&raft.AppendEntriesResponse{Success: false}, nil) // as with a full disk
			case <-t.Context().Done():
				return
			}
		}
	}()
	p, err := patient{from, new(Cluster)}.AppendEntriesPipeline("other", to.LocalAddr())
	if err != nil {
		t.Fatal(err)
	}
	const calls = 10
	sent := make(chan error, calls)
	go func() {
		for range calls {
			_, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse))
			sent <- err
		}
	}()
	for i := range calls {
		select {
		case err := <-sent:
			if err != nil {
				t.Fatal(err)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("after %d messages the pipeline stands still", i)
		}
	}
	for range calls {
		if answer := <-p.Consumer(); answer.Response().Success {
			t.Error("an answer is another one")
		}
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
}

// A countedPipeline stands for a follower that only counts its messages.
type countedPipeline struct {
	raft.AppendPipeline
	sent int
}

func (p *countedPipeline) AppendEntries(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.sent++
	return nil, nil
}

func TestIdleLeaderHoldsMessages(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		w.check()
		leader, voter := w.leader(), w.follower().name
		repeat := func(node string) (sent int, took time.Duration) {
			r, to := leader.part.Load().raft, new(countedPipeline)
			d, began := &drained{AppendPipeline: to, cluster: leader.Cluster, node: node, told: r.CommitIndex()}, time.Now()
			q := &raft.AppendEntriesRequest{Term: r.CurrentTerm(), PrevLogEntry: r.LastIndex(), LeaderCommitIndex: d.told}
			if _, err := d.AppendEntries(q, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
			return to.sent, time.Since(began)
		}
		if sent, took := repeat(voter); sent != holdBeats || took > holdBeats*beat {
			t.Errorf("a voter gets %d messages in %v", sent, took)
		}
		if sent, took := repeat("standby"); sent != 1 || took > holdBeats*beat {
			t.Errorf("a node without a vote gets %d messages in %v", sent, took)
		}
		const soon = 3 * time.Millisecond
		time.AfterFunc(soon, func() { leader.Apply(t.Context(), putApp("news"), anna) })
		if _, took := repeat("standby"); took != soon {
			t.Errorf("an entry after %v ends the wait after %v", soon, took)
		}
	})
}

// A leader that stops hands over at once, also if its successor confirms the last entry after the other node.
func TestCloseHandsOverDuringWrite(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var slow atomic.Bool
		delays := map[string]time.Duration{"node2": 40 * time.Millisecond, "node3": 20 * time.Millisecond}
		w.configure = func(cfg *Config, node string) {
			cfg.Write = func(place string, write func() error) error {
				if slow.Load() && place == "raft log" {
					time.Sleep(delays[node])
				}
				return write()
			}
		}
		w.grow(3)
		w.check()

		slow.Store(true)
		leader := w.leader()
		go leader.Apply(t.Context(), putApp("last"), anna)
		time.Sleep(time.Millisecond)

		began := time.Now()
		w.stop(leader.name)
		w.leader()
		if took := time.Since(began); took > 2*beat {
			t.Errorf("the cluster has no leader for %v", took)
		}
	})
}

func TestFollowersApplySoon(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(4) // one has no vote
		for pause := range 5 {
			time.Sleep(time.Duration(pause) * 333 * time.Millisecond)
			index := w.apply(w.leader().name, putApp("news"), anna)
			time.Sleep(4 * commitNotice)
			for _, m := range w.nodes {
				if m.State().Index < index {
					t.Errorf("%s has not applied an entry after %v", m.name, 4*commitNotice)
				}
			}
		}
	})
}
