package cluster

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A leader that was taken over can write that another node sent a command. That node notices.
func TestLeaderCannotSpeakUnnoticed(t *testing.T) { leaderCannotSpeakUnnoticed(t, Protocol) }

// It also notices while the cluster still speaks an older protocol.
func TestLeaderCannotSpeakUnnoticedDuringUpgrade(t *testing.T) {
	leaderCannotSpeakUnnoticed(t, protocolSenders)
}

func leaderCannotSpeakUnnoticed(t *testing.T, protocol int) {
	inWorld(t, func(t *testing.T, w *world) {
		w.protocol = protocol
		w.grow(3)
		leader, other := w.leader(), w.follower()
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
		never, err := encodeEntry(putApp("never-sent"), Meta{Time: epoch, Node: other.name, Actor: console, Request: NewID()})
		if err != nil {
			t.Fatal(err)
		}
		write(never)
		write(again(t, leader.Cluster, "app/sent"))
		w.check()
		f := other.Forged()
		if len(f) != 2 || f[0].Kind != "app.put" || f[0].Actor != console || f[1].Kind != "app.put" || f[1].Index <= f[0].Index {
			t.Errorf("%s was told of %+v; want what it never sent, and what came twice", other.name, f)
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
		e, err := decodeEntry(l.Data)
		if err != nil {
			t.Fatal(err)
		}
		if name, _ := e.command.describe(); name == object {
			return l.Data
		}
	}
	t.Fatalf("no entry has made %s", object)
	return nil
}

// Every command comes back from the leader as it was sent, whatever is in it, so its id holds.
func TestSenderKnowsItsCommands(t *testing.T) {
	s := &sender{key: make([]byte, senderKeySize), seen: map[uint64]bool{}}
	for _, step := range history() {
		data, err := json.Marshal(step.cmd)
		if err != nil {
			t.Fatal(err)
		}
		r := Request{Kind: step.cmd.Kind(), Actor: step.actor, Data: data}
		if err := s.sign(&r); err != nil {
			t.Fatal(err)
		}
		cmd, err := decodeCommand(r.Kind, r.Data)
		if err != nil {
			t.Fatal(err)
		}
		b, err := encodeEntry(cmd, Meta{Time: time.Now(), Node: "node1", Actor: r.Actor, Request: r.ID})
		if err != nil {
			t.Fatal(err)
		}
		e, err := decodeEntry(b)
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
	before := play(t, new(State), append(founding(), admission("node4", 44)[:2]...)...)
	s := &sender{key: make([]byte, senderKeySize), seen: map[uint64]bool{}, node: "node4", own: true}
	for i, status := range []NodeStatus{Connecting, Connected} {
		s.checkEntry(before, uint64(100+i), &entry{Kind: "node.connect", Meta: Meta{Node: "node4"}, command: &ConnectNode{Status: status}})
	}
	if len(s.forged) != 0 {
		t.Errorf("%+v", s.forged)
	}
	s.checkEntry(before, 102, &entry{Kind: "app.put", Meta: Meta{Node: "node4", Request: "made up"}, command: putApp("x")})
	if len(s.forged) != 1 {
		t.Errorf("%+v", s.forged)
	}
}
