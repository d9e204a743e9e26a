package objects

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
)

func TestTemporaryKeysEnd(t *testing.T) {
	ts, start := newTemporaries("node1"), time.Now()
	s := &cluster.State{SigningClients: map[string]cluster.SigningClient{program.Name: program}}
	o := token(t, maxPerClient)
	var first temporary
	for i := range o.Keys {
		id, err := ts.reserve(program, pairNames{})
		if err != nil {
			t.Fatal(err)
		}
		o.Keys[i].ID = []byte(id)
		if made := ts.created(o.Keys[i], start); i == 0 {
			first = made
		}
	}
	if _, err := ts.reserve(program, pairNames{}); err == nil {
		t.Error("a client has more temporary keys than the limit")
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
	clear(s.SigningClients)
	ended("after the revocation", start.Add(temporaryLife), maxPerClient)
}
