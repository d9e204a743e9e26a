package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Compare implements Comparer. Unlike a Link, the world does not call it before Raft connects, so only the gatekeeper protects its nodes.
func (f forwarder) Compare(_ context.Context, node string, own Position) (Comparison, error) {
	target := f.w.node(node)
	if target == nil {
		return Comparison{}, errors.New("it is stopped")
	}
	return target.compareWith(f.from, own), nil
}

// snapshot copies the directories of nodes that are stopped, and returns a function that puts them back.
func (w *world) snapshot(names ...string) (rollBack func()) {
	saved := w.t.TempDir()
	replace := func(to, from string) {
		for _, name := range names {
			if err := errors.Join(os.RemoveAll(filepath.Join(to, name)), os.CopyFS(filepath.Join(to, name), os.DirFS(filepath.Join(from, name)))); err != nil {
				w.t.Fatal(err)
			}
		}
	}
	replace(saved, w.dir)
	return func() { replace(w.dir, saved) }
}

func (w *world) stopAll(names ...string) {
	for _, name := range names {
		w.kill(name)
	}
}

func (w *world) startAll(names ...string) {
	for _, name := range names {
		w.start(name, false)
	}
}

// change makes audited changes on the leader, and waits until all running nodes have them.
func (w *world) change(count int) {
	for range count {
		_, hash := model.NewJoinCode()
		w.apply(w.leader().name, &commands.AddInvite{Hash: hash, Seconds: 60}, anna)
	}
	w.check()
}

func TestMajorityRolledBack(t *testing.T) {
	for name, before := range map[string]bool{"differ before they connect": true, "differ after they connect": false} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.grow(3)
				common := state.LastAuditSeq(w.check())
				w.stopAll("node1", "node2", "node3")
				rollBack := w.snapshot("node2", "node3")
				w.startAll("node1", "node2", "node3")
				w.change(4)
				lost := w.node("node1").State().Hash()
				w.stopAll("node1", "node2", "node3")
				rollBack()
				w.startAll("node2", "node3")

				for range 2 { // so that their term is later than that of node1
					old := w.leader().name
					w.stopAll(old)
					w.startAll(old)
				}

				leader := w.leader().name
				if before {
					w.change(9)
				}

				one := w.start("node1", false)
				if before {
					w.node(leader).Compare(t.Context(), "node1") // as a Link does
				} else {
					_, hash := model.NewJoinCode()
					w.apply(leader, &commands.AddInvite{Hash: hash, Seconds: 60}, anna)
				}

				time.Sleep(time.Minute) // long enough for node1 to take the other history, which it must not
				if one.State().Hash() != lost || one.Status().Quorum {
					t.Errorf("node1 has taken the other history, or believes in its leader: %+v", one.Status())
				}

				for _, pair := range [][2]string{{"node1", "node2"}, {"node3", "node1"}} {
					if err := w.node(pair[0]).Compare(t.Context(), pair[1]); !errors.Is(err, ErrDiverged) {
						t.Errorf("%s says of %s: %v", pair[0], pair[1], err)
					}
					if seq, err := w.node(pair[0]).LastCommon(t.Context(), pair[1]); seq != common || err != nil {
						t.Errorf("%s has entry %d in common with %s, not %d: %v", pair[0], seq, pair[1], common, err)
					}
				}

				w.stopAll("node1")
				if one = w.start("node1", false); one.State().Hash() != lost {
					t.Error("node1 has lost its history in a restart")
				}
			})
		})
	}
}

func TestOneRolledBack(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		w.stopAll("node3")
		rollBack := w.snapshot("node3")
		w.startAll("node3")
		w.change(4)
		w.stopAll("node3")
		rollBack()
		w.startAll("node3")
		if err := errors.Join(w.node("node3").Compare(t.Context(), "node1"), w.node("node1").Compare(t.Context(), "node3")); err != nil {
			t.Errorf("a node that is only behind: %v", err)
		}
		w.change(1)
	})
}

// The audit log shows a difference when the log has been replaced by a snapshot, and the log shows one that was not audited.
func TestContradicts(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(1)
		c := w.node("node1")
		own := c.Position()
		for _, row := range []struct {
			name   string
			theirs Position
			want   bool
		}{
			{"the same", own, false},
			{"empty", Position{}, false},
			{"ahead", Position{own.Index + 1, "other", own.Seq + 1, "other"}, false},
			{"from a snapshot", Position{own.Index, "", own.Seq, own.Hash}, false},
			{"another audit entry", Position{own.Index + 1, "", own.Seq, "other"}, true},
			{"another log entry", Position{own.Index, "other", own.Seq, own.Hash}, true},
		} {
			if got := c.contradicts(row.theirs); got != row.want {
				t.Errorf("%s: %t", row.name, got)
			}
		}
	})
}

func TestFullDiskDoesNotLead(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.bad = newTrouble()
		w.watch = true
		w.grow(3)
		full := w.leader()
		w.bad.set(func() { w.bad.logFull = full.name })
		full.Apply(t.Context(), &commands.SetVote{Node: "node1", May: true}, anna) // fails, or is done by the next leader
		w.wait("another node leads", func() bool { return w.leader().name != full.name })

		for _, name := range full.Status().Voters { // the remaining one cannot be elected without the node that is full
			if name != full.name && name != w.leader().name {
				defer w.startAll(name)
				w.stopAll(name)
			}
		}

		other := w.leader()
		if err := other.HandOver(full.name); err == nil || full.DiskError() == nil {
			t.Errorf("it takes the lead: %v, %v", err, full.DiskError())
		}
		if err := full.mayLead(); err == nil {
			t.Error("it may stand for election")
		}

		w.bad.set(func() { w.bad.logFull = "" })
		if err := errors.Join(full.mayLead(), full.DiskError()); err != nil {
			t.Errorf("with room again: %v", err)
		}
	})
}

func TestLeaderWithFrozenDisk(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.bad = newTrouble()
		w.watch = true
		w.grow(3)
		frozen := w.leader()
		other := w.follower()
		thawed := make(chan struct{})
		thaw := sync.OnceFunc(func() { close(thawed) })
		defer thaw()

		w.bad.set(func() { w.bad.frozen = map[string]chan struct{}{frozen.name: thawed} })
		var pending sync.WaitGroup
		pending.Go(func() { frozen.Apply(t.Context(), &commands.SetVote{Node: "node1", May: true}, anna) })
		time.Sleep(stallLimit + 5*time.Second) // the time within which the leader must give way
		if _, err := other.Apply(t.Context(), &commands.SetVote{Node: "node2", May: true}, anna); err != nil {
			t.Errorf("the others cannot continue: %v", err)
		}
		if frozen.DiskError() == nil || frozen.Status().Quorum {
			t.Errorf("it says that all is well: %+v", frozen.Status())
		}

		thaw()
		pending.Wait()
		w.change(1)
		if err := frozen.DiskError(); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}
