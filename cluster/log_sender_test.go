package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
)

// A leader that was taken over can write that another node sent a command. That node notices.
func TestLeaderCannotSpeakUnnoticed(t *testing.T) { leaderCannotSpeakUnnoticed(t, model.Protocol) }

// It also notices while the cluster still speaks an older protocol.
func TestLeaderCannotSpeakUnnoticedDuringUpgrade(t *testing.T) {
	leaderCannotSpeakUnnoticed(t, model.MinProtocol)
}

func leaderCannotSpeakUnnoticed(t *testing.T, protocol int) {
	inWorld(t, func(t *testing.T, w *world) {
		w.protocol = protocol
		w.grow(3)
		leader := w.leader()
		other := w.follower()
		if _, err := other.Apply(t.Context(), putApp("sent"), console); err != nil {
			t.Fatal(err)
		}

		w.check()
		if f := other.Forged(); len(f) != 0 {
			t.Fatalf("its own commands count as forged: %+v", f)
		}

		write := func(entry []byte) {
			t.Helper()
			if err := leader.part.Load().raft.Apply(entry, proposeTimeout).Error(); err != nil {
				t.Fatal(err)
			}
		}

		never, err := commands.EncodeLogEntry(putApp("never-sent"), model.Meta{Time: samples.Epoch, Node: other.name, Actor: console.Actor, Request: model.NewID()})
		if err != nil {
			t.Fatal(err)
		}

		write(never)
		write(again(t, leader.Cluster, "app/sent"))
		w.check()
		f := other.Forged()
		if len(f) != 2 || f[0].Kind != "app.put" || f[0].Actor != console.Actor || f[1].Kind != "app.put" || f[1].Index <= f[0].Index {
			t.Errorf("%s was told of %+v; want what it never sent, and what came twice", other.name, f)
		}

		for _, one := range f {
			if one.Leader != leader.name {
				t.Errorf("the leader was %s, and not %q", leader.name, one.Leader)
			}
		}

		for _, n := range w.nodes {
			if f := n.Forged(); len(f) != 0 {
				t.Errorf("%s was told of %+v", n.name, f)
			}
		}
	})
}

// again finds the log entry that made an object.
func again(t *testing.T, c *Cluster, object string) []byte {
	t.Helper()
	last, err := c.store.LastIndex()
	if err != nil {
		t.Fatal(err)
	}

	for i := last; i > 0; i-- {
		var l raft.Log
		if err := c.store.GetLog(i, &l); err != nil {
			t.Fatal(err)
		}
		if l.Type != raft.LogCommand {
			continue
		}

		e, err := commands.DecodeLogEntry(l.Data)
		if err != nil {
			t.Fatal(err)
		}
		if name, _ := commands.AuditObject(e.Command); name == object {
			return l.Data
		}
	}

	t.Fatalf("no entry has made %s", object)
	return nil
}

// Every command comes back from the leader as it was sent, whatever is in it, so its id holds.
func TestSenderKnowsItsCommands(t *testing.T) {
	s := &sender{key: make([]byte, senderKeySize), seen: map[uint64]bool{}}
	for _, r := range realRequests(t) {
		if err := s.sign(&r); err != nil {
			t.Fatal(err)
		}

		cmd, err := commands.DecodeCommand(r.Kind, r.Data)
		if err != nil {
			t.Fatal(err)
		}

		b, err := commands.EncodeLogEntry(cmd, model.Meta{Time: time.Now(), Node: "node1", Actor: r.Actor, Request: r.ID})
		if err != nil {
			t.Fatal(err)
		}

		e, err := commands.DecodeLogEntry(b)
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := s.sent(e); !ok {
			t.Errorf("%s is not known again: %s", r.Kind, r.Data)
		}

		e.Meta.Actor.Name += "x"
		if _, ok := s.sent(e); ok {
			t.Errorf("%s is known again in another name", r.Kind)
		}
	}
}

// A node that joins says so before it knows what the others understand.
func TestNewNodeIsNoForger(t *testing.T) {
	before := play(t, new(state.State), append(founding(),
		step{"node1", anna.Actor, &commands.AddInvite{Hash: samples.InviteHash(44), Seconds: 3600}},
		step{"node1", daemon1, &commands.AdmitNode{Invite: samples.InviteHash(44), Node: testNode("node4")}})...)
	s := &sender{key: make([]byte, senderKeySize), seen: map[uint64]bool{}, node: "node4", own: true}
	for i, status := range []model.NodeStatus{model.Connecting, model.Connected} {
		s.checkEntry(before, uint64(100+i), 1, &commands.LogEntry{Kind: "node.connect", Meta: model.Meta{Node: "node4"},
			Command: &commands.ConnectNode{Status: status}})
	}

	if len(s.forged) != 0 {
		t.Errorf("%+v", s.forged)
	}

	s.checkEntry(before, 102, 1, &commands.LogEntry{Kind: "app.put", Meta: model.Meta{Node: "node4", Request: "made up"}, Command: putApp("x")})
	if len(s.forged) != 1 {
		t.Errorf("%+v", s.forged)
	}
}
