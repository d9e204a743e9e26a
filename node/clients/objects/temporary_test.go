package objects

import (
	"fmt"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestTemporaryKeysEnd(t *testing.T) {
	ts := newTemporaries("node1")
	start := time.Now()
	s := &state.State{Clients: map[string]model.Client{program.Name: program}}

	o := token(t, maxPerClient)
	var first temporaryKey
	for i := range o.Keys {
		id, err := ts.reserve(program, pairNames{})
		if err != nil {
			t.Fatal(err)
		}
		o.Keys[i].ID = []byte(id)
		made := ts.created(o.Keys[i], start)
		if i == 0 {
			first = made
		}
	}

	successor := program
	successor.Created = start
	if _, found := ts.use(successor, first.ref, start, nil); found {
		t.Error("a later client with the same name has the key")
	}

	o.Keys = append(o.Keys, hsm.Key{ID: []byte(newTemporaries("node10").prefix + "key")}) // on a shared token
	ended := func(when string, at time.Time, want int) {
		t.Helper()
		ts.expire(s, at)
		if got := len(ts.forgotten(program.Slot, o)); got != want {
			t.Errorf("%s, %d keys are destroyed, want %d", when, got, want)
		}
	}

	ended("at first", start, 0)
	ts.use(program, first.ref, start.Add(time.Minute), nil)
	ended("after their life", start.Add(temporaryLife), maxPerClient-1)
	clear(s.Clients)
	ended("after the revocation", start.Add(temporaryLife), maxPerClient)
}

func TestOldestTemporaryKeyGivesWay(t *testing.T) {
	ts := newTemporaries("node1")
	now := time.Now()
	create := func(c model.Client) *temporaryKey {
		t.Helper()
		id, err := ts.reserve(c, pairNames{})
		if err != nil {
			t.Fatal(err)
		}
		now = now.Add(time.Second)
		key := ts.byID[id]
		key.key.ID = []byte(id)
		key.ref = id
		key.used = now
		return key
	}

	exists := func(key *temporaryKey) bool { return ts.byID[key.ref] != nil }
	modest := create(model.Client{Name: "modest"})
	inUse := create(program)
	kept := create(program)
	idle := create(program)
	kept.kept = true
	for range 3 * maxPerClient {
		create(program)
		ts.use(program, inUse.ref, now, nil)
	}

	if !exists(inUse) || !exists(kept) || exists(idle) || len(ts.byID) != 1+maxPerClient {
		t.Errorf("of %d keys, in use: %t, kept: %t, idle: %t", len(ts.byID), exists(inUse), exists(kept), exists(idle))
	}
	if got := ts.forgotten(program.Slot, hsm.Objects{Keys: []hsm.Key{inUse.key, idle.key}}); len(got) != 1 {
		t.Errorf("%d keys are destroyed", len(got))
	}

	for i := range 2 * maxPerNode {
		create(model.Client{Name: fmt.Sprint(i % 20)})
	}

	if !exists(modest) || len(ts.byID) != maxPerNode {
		t.Errorf("the node has %d keys; that of a client with only one: %t", len(ts.byID), exists(modest))
	}

	ts = newTemporaries("node1")
	var err error
	for range maxPerClient + 1 {
		_, err = ts.reserve(program, pairNames{})
	}
	if p11client.CodeOf(err) != p11client.Busy {
		t.Errorf("while all keys are being created: %v", err)
	}
}
