package keysync

import (
	"encoding/base64"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/sealing"
)

// TestSealOneToken: a key is sealed once it is on two tokens, and not once two nodes have it.
func TestSealOneToken(t *testing.T) {
	for tokens, want := range map[string]int{"node1 node2 node3": 0, "node1 node2": 1, "": 1} {
		s := onTokens(heldBy(map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}, "node3": {"ca 01 f1"}}), tokens)
		for node, inv := range s.Keys["ca"] {
			h := inv.List().Get("f1")
			h.Extractable = true
			h.Traits = "k" + "0"
			s.Keys["ca"][node] = inv.WithKey("f1", h)
		}
		slot := s.Slots["ca"]
		slot.Sync = model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true}
		s.Slots["ca"] = slot
		if got := sealing.Due(s, "ca", "node1"); len(got) != want {
			t.Errorf("where one token is seen by %q: %v", tokens, got)
		}
	}
}

// TestDataOfOneToken: a data object that node1 has listed is there for node2, and comes to the token from node3 once.
func TestDataOfOneToken(t *testing.T) {
	s := onTokens(heldBy(nil), "node1 node2", "node3")
	slot := s.Slots["ca"]
	slot.Sync = model.SyncPolicy{Mode: model.Automatic, Data: true}

	s.Slots["ca"] = slot
	hold := func(node, name, digest string) {
		inv := s.Keys["ca"][node]
		inv.Data = maps.Clone(inv.Data)
		if inv.Data == nil {
			inv.Data = map[string]model.Datum{}
		}
		inv.Data[name] = model.Datum{Label: name, Digest: digest}
		s.Keys["ca"][node] = inv
	}

	hold("node1", "a", "1")
	hold("node3", "b", "2")
	hold("node1", "c", "3")
	hold("node2", "c", "4") // which it has not looked at again since the program wrote another value
	var got []string
	for _, o := range dataObjects(s, slot) {
		got = append(got, fmt.Sprint(o.Label, " ", o.Nodes["node1"], " ", o.Nodes["node2"], " ", o.Nodes["node3"]))
	}

	if want := "a present present missing, b missing missing present, c present present missing"; strings.Join(got, ", ") != want {
		t.Errorf("%v", got)
	}
}

// onTokens has nodes of the slot ca state the transport key of one token each, and some of them the same.
func onTokens(s *state.State, tokens ...string) *state.State {
	for _, nodes := range tokens {
		for _, node := range strings.Fields(nodes) {
			seat := s.Slots["ca"].Seats[node]
			seat.Receiver = "head." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"node":%q,"transport":%q}`, node, nodes)) + ".signature"
			s.Slots["ca"].Seats[node] = seat
		}
	}
	return s
}

// heldBy is a slot of three nodes, which hold these keys: "label id fingerprint".
func heldBy(nodes map[string][]string) *state.State {
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	s := &state.State{Nodes: map[string]model.Node{}, Trust: map[string][]model.Edge{},
		Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{}}},
		Keys:  map[string]map[string]model.Inventory{"ca": {}}}
	for _, name := range []string{"node1", "node2", "node3"} {
		s.Nodes[name] = model.Node{Name: name, Joined: now}
		for _, other := range []string{"node1", "node2", "node3"} {
			if other != name {
				s.Trust[name] = append(s.Trust[name], model.Edge{Node: other, Since: now})
			}
		}
		s.Slots["ca"].Seats[name] = model.Seat{Node: name, State: model.Active, Since: now}
		inv := model.Inventory{Reported: now}
		for _, k := range nodes[name] {
			f := strings.Fields(k)
			inv = inv.WithKey(f[2], model.Held{Label: f[0], ID: f[1], Fingerprint: f[2], Class: model.PrivateKey, Type: "EC P-256", Since: now.Add(time.Hour)})
		}
		s.Keys["ca"][name] = inv
	}

	return s
}
