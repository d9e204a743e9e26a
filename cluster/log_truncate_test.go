package cluster

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/state"
)

// A scripted is a follower whose leader is the test.
type scripted struct {
	*Cluster
	t         *testing.T
	leader    *raft.InmemTransport
	transport *fastHeartbeats
}

func newScripted(t *testing.T, w *world, cfg Config) scripted {
	cfg.Log = w.log
	cfg.noSync = true
	c, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	f := scripted{c, t, newTransport("other"), &fastHeartbeats{InmemTransport: newTransport("old")}}
	f.leader.Connect("old", f.transport.InmemTransport)
	if err := c.Start(Network{Node: "old", Transport: f.transport, Forward: forwarder{w, "old"}}, false); err != nil {
		t.Fatal(err)
	}
	return f
}

// takes reports whether the follower accepts n entries of a term after prev.
func (f scripted) takes(term uint64, prev Reach, n uint64) bool {
	q := &raft.AppendEntriesRequest{RPCHeader: fromNewLeader, Term: term, PrevLogEntry: prev.Index, PrevLogTerm: prev.Term}
	for i := range n {
		q.Entries = append(q.Entries, &raft.Log{Index: prev.Index + 1 + i, Term: term, Type: raft.LogNoop})
	}
	var a raft.AppendEntriesResponse
	return f.leader.AppendEntries("old", "old", q, &a) == nil && a.Success
}

var onlyOther = raft.Configuration{Servers: []raft.Server{{ID: "other", Address: "other"}}}

func (f scripted) install(at Reach) {
	var b bytes.Buffer
	if err := state.WriteSnapshot(play(f.t, new(state.State), founding()...), &b); err != nil {
		f.t.Fatal(err)
	}
	q := &raft.InstallSnapshotRequest{RPCHeader: fromNewLeader, SnapshotVersion: raft.SnapshotVersionMax, Term: at.Term, LastLogIndex: at.Index,
		LastLogTerm: at.Term, Configuration: raft.EncodeConfiguration(onlyOther), ConfigurationIndex: 1, Size: int64(b.Len())}
	var a raft.InstallSnapshotResponse
	if err := f.leader.InstallSnapshot("old", "old", q, &a, &b); err != nil || !a.Success {
		f.t.Fatalf("the snapshot is refused: %v", err)
	}
}

func TestFullDiskWhileEntriesAreReplaced(t *testing.T) {
	for _, fault := range []string{"both writes fail", "only the deletion succeeds", "both fail and are done"} {
		t.Run(fault, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				var f scripted
				var full atomic.Bool
				f = newScripted(t, w, Config{Dir: t.TempDir(), Write: func(place string, write func() error) error {
					if place != "raft log" || !full.Load() {
						return write()
					}
					if last, _ := f.store.LastIndex(); last == 5 && fault == "only the deletion succeeds" {
						return write()
					} else if fault == "both fail and are done" {
						write()
					}
					return syscall.ENOSPC
				}})
				defer f.Close()

				f.takes(1, Reach{}, 5)
				full.Store(true)
				if f.takes(2, Reach{1, 2}, 1) || f.DiskError() == nil {
					t.Fatal("the failure is not reported")
				}

				full.Store(false)
				time.Sleep(2 * diskPause)
				if !f.takes(2, Reach{1, 2}, 2) || f.DiskError() != nil {
					t.Errorf("with room again, it does not catch up: %v", f.DiskError())
				}
			})
		})
	}
}

func TestSnapshotReplacesUncommittedEntries(t *testing.T) {
	at := Reach{2, 20}
	honest := Position{Index: 4, Entry: logDigest(&raft.Log{Term: 2, Type: raft.LogNoop})}
	for _, entries := range []uint64{5, 25} {
		for _, crash := range []bool{false, true} {
			t.Run(fmt.Sprint(entries, " entries, crash ", crash), func(t *testing.T) {
				inWorld(t, func(t *testing.T, w *world) {
					cfg := Config{Dir: t.TempDir()}
					f := newScripted(t, w, cfg)
					defer func() { f.Close() }()

					restart := func() {
						f.Close()
						if in := Inspect(cfg.Dir); in.Log.Err != nil || len(in.Lost)+len(in.Spare) > 0 {
							t.Fatalf("the files count as damaged: %+v", in)
						}
						f = newScripted(t, w, cfg)
					}

					f.takes(1, Reach{}, entries)
					if crash { // as soon as the snapshot is stored
						sink, err := f.snaps.Create(raft.SnapshotVersionMax, at.Index, at.Term, onlyOther, 1, f.transport)
						if err != nil || (snapshot{play(t, new(state.State), founding()...)}).Persist(sink) != nil {
							t.Fatal("the snapshot is not stored:", err)
						}
						restart()
					} else {
						f.install(at)
					}

					if f.contradicts(honest) || f.cache.GetLog(honest.Index, new(raft.Log)) == nil {
						t.Error("an entry that was never committed counts as history")
					}

					restart()
					for i := range 2 { // a leader repeats a message whose answer is lost
						if !f.takes(2, at, 2) {
							t.Errorf("message %d after the snapshot is refused", i+1)
						}
					}
					restart()
				})
			})
		}
	}
}

// A heartbeat changes nothing beside Raft's main loop, and does not wait for it either.
func TestHeartbeatOnSlowDisk(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		f := newScripted(t, w, Config{Dir: t.TempDir(), Write: func(place string, write func() error) error {
			if place == "raft log" {
				time.Sleep(5 * time.Second)
			}
			return write()
		}})
		defer f.Close()

		r := f.part.Load().raft
		beat := func(term uint64) bool {
			answer := make(chan raft.RPCResponse, 1)
			f.transport.handle(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: fromNewLeader, Term: term}, RespChan: answer})
			return (<-answer).Response.(*raft.AppendEntriesResponse).Success
		}

		go f.takes(2, Reach{}, 1)
		for range 4 {
			time.Sleep(time.Second)
			if now := time.Now(); !beat(2) || time.Since(now) > 0 || !f.Status().LastContact.Equal(now) {
				t.Error("the heartbeat waits for the disk")
			}
			if !r.LastContact().IsZero() {
				t.Error("Raft has handled it beside its main loop")
			}
		}

		time.Sleep(time.Minute)
		beat(2)
		synctest.Wait()
		if !r.LastContact().Equal(time.Now()) {
			t.Error("the main loop does not get heartbeats")
		}
		if beat(1) {
			t.Error("a deposed leader is confirmed")
		}
	})
}
