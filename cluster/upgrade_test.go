package cluster

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/link/linktest"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
)

// stoppedOldCluster leaves the directories of three nodes whose log is of a protocol before model.MinProtocol.
func stoppedOldCluster(t *testing.T, w *world) {
	t.Helper()
	w.protocol = model.MinProtocol - 1
	first := w.start("node1", true)
	w.leader()

	// This program proposes nothing at that protocol, so the entries go straight to Raft.
	commit := func(node string, actor model.Actor, cmd commands.Command) {
		t.Helper()
		entry, err := commands.EncodeLogEntry(cmd, model.Meta{Time: time.Now().UTC(), Node: node, Actor: actor})
		if err != nil {
			t.Fatal(err)
		}
		future := first.part.Load().raft.Apply(entry, proposeTimeout)
		if answer := raftAnswer(future, future.Error()); answer.Error != nil {
			t.Fatalf("%s: %v", cmd.Kind(), answer.Error)
		}
	}

	create := &commands.CreateCluster{ID: "c1", Name: "Test", Owner: samples.Identity("owner").Raw, Node: w.testNode("node1")}
	commit("node1", console.Actor, create)
	for i := 2; i <= 3; i++ {
		name := fmt.Sprint("node", i)
		commit("node1", console.Actor, &commands.AddInvite{Hash: samples.InviteHash(i), Seconds: 3600})
		commit("node1", model.Actor{Kind: model.ByNode, Name: "node1"}, &commands.AdmitNode{Invite: samples.InviteHash(i), Node: w.testNode(name)})
		w.start(name, false)
		commit(name, model.Actor{Kind: model.ByNode, Name: name}, &commands.ConnectNode{Status: model.Connected})
	}

	time.Sleep(time.Minute) // in the bubble: all get their votes and the log
	for _, name := range sorted(w.nodes) {
		w.stop(name)
	}
	w.protocol = model.Protocol
}

// All nodes of an old cluster are stopped. Two start with this program, and the third either follows later or is removed.
func TestUpgradeTogether(t *testing.T) {
	report := func(w *world, name string) {
		w.apply(name, &commands.SetNode{Node: w.testNode(name)}, callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: name}))
	}

	for name, finish := range map[string]func(w *world){
		"it comes back": func(w *world) {
			w.start("node3", false)
			report(w, "node3")
		},
		"it is gone": func(w *world) { w.apply("node1", &commands.RemoveNode{Node: "node3"}, console) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				stoppedOldCluster(t, w)
				w.start("node1", false)
				w.start("node2", false)
				w.leader()
				report(w, "node1")
				report(w, "node2")

				invite := &commands.AddInvite{Hash: samples.InviteHash(4), Seconds: 3600}
				_, err := w.nodes["node2"].Apply(t.Context(), invite, console)
				if !errors.Is(err, model.Upgrade) || !strings.Contains(err.Error(), "for node3:") {
					t.Errorf("while node3 is missing: %v", err)
				}
				if snapshots, err := w.nodes["node2"].snaps.List(); err != nil || len(snapshots) > 0 {
					t.Errorf("snapshots before the protocol has risen: %v, %v", snapshots, err)
				}

				finish(w)
				time.Sleep(time.Minute)
				w.apply("node2", invite, console)
				s := w.check()
				checkChain(t, s)
				if s.Protocol() != model.Protocol {
					t.Errorf("the cluster has protocol %d", s.Protocol())
				}

				for name, m := range w.nodes {
					if snapshots, err := m.snaps.List(); err != nil || len(snapshots) != 1 {
						t.Errorf("%s has the snapshots %v, %v", name, snapshots, err)
					}
				}
			})
		})
	}
}

// The answers are those of the released programs.
func TestOldProgramsAreRecognized(t *testing.T) {
	var history, forwarded string
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == ForwardPath:
			io.WriteString(w, forwarded)
		case history == "":
			http.NotFound(w, r)
		default:
			io.WriteString(w, history)
		}
	})

	f := linktest.NewFabric(t)
	served(t, f, "node2", f.Identity("node2").NewLeaf(t, "node2", nil), handler, nil)
	node1 := linked(t, f, "node1", f.Identity("node1").NewLeaf(t, "node1", nil))
	refusal := func(code model.Code) string { return fmt.Sprintf(`{"error":{"code":%d,"message":"x"}}`, code) }
	for _, c := range []struct {
		version, history, forwarded string
		want                        error
	}{
		{"before 1.0.0", "", "", ErrTooOld},
		{"1.1.0", `{"index":0,"seq":0,"differs":false}`, refusal(model.Invalid), ErrTooOld},
		{"1.2.0", `{"index":0,"seq":0,"differs":false}`, refusal(model.Upgrade), nil},
		{"this one", `{"index":0,"seq":0,"differs":false,"protocol":8}`, "", nil},
	} {
		history = c.history
		forwarded = c.forwarded
		if _, err := node1.Compare(t.Context(), "node2", Position{}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.version, err, c.want)
		}
	}
}

func TestOldNodeIsNotHeard(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(1)
		m := w.nodes["node1"]
		m.setTooOld("other", true)

		answers := make(chan raft.RPCResponse, 1)
		vote := raft.RPC{Command: &raft.RequestVoteRequest{RPCHeader: fromNewLeader, Term: 99}, RespChan: answers}
		if !m.guard(m.transport).refuses(vote) || !errors.Is((<-answers).Error, ErrTooOld) {
			t.Error("its request for a vote is not refused for its version")
		}

		answer := m.Answer(t.Context(), "other", Request{})
		if answer.Error == nil || !strings.Contains(answer.Error.Message, "upgrade them together") {
			t.Errorf("its command gets the answer %+v", answer)
		}
	})
}
