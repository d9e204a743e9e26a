package coverage

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// While node1 removes a key, the copy on node2 counts only if that node is known to have another token.
func TestRemovalFromALookalike(t *testing.T) {
	for _, c := range []struct {
		name     string
		serial   string // of node2
		software bool
		usable   bool
	}{
		{"one serial number", "7", false, false},
		{"another serial number", "8", false, true},
		{"files on each node", "7", true, true},
	} {
		s := clustered(model.ByHand, map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}}, "7", c.serial, "9")
		for name, node := range s.Nodes {
			node.Protocol = model.Protocol
			s.Nodes[name] = node
			seat := s.Slots["ca"].Seats[name]
			seat.Software = c.software
			s.Slots["ca"].Seats[name] = seat
		}
		if !s.Copies("ca").Usable("node2", "f1") {
			t.Errorf("%s: the key is not usable before the removal", c.name)
		}

		held := s.Keys["ca"]["node1"]
		held.Removing = map[string]string{"f1": "act"}
		s.Keys["ca"]["node1"] = held
		if usable := s.Copies("ca").Usable("node2", "f1"); usable != c.usable {
			t.Errorf("%s: usable is %v", c.name, usable)
		}
	}
}

// All three tokens have one serial number, and two have a transport key. Those are two copies, whichever node lacks one.
func TestLookalikeHidesNoOtherTokens(t *testing.T) {
	nodes := []string{"node1", "node2", "node3"}
	held := map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}, "node3": {"ca 01 f1"}}
	for _, without := range nodes {
		s := seeing(clustered(model.ByHand, held, "7", "7", "7"), except(nodes, []string{without})...)
		k := Of(s, allAnswer, moment)[0]
		if n := CountTokens(s.Slots["ca"], nodes); n != 2 || k.Single() {
			t.Errorf("%s has no transport key: %d tokens, single %v", without, n, k.Single())
		}
	}
}

func TestLookalikesAreExplained(t *testing.T) {
	held := map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}}
	for name, c := range map[string]struct {
		state     *state.State
		explained bool
	}{
		"one serial number":  {clustered(model.ByHand, held, "7", "7", "9"), true},
		"two serial numbers": {clustered(model.ByHand, held, "7", "8", "9"), false},
		"one transport key":  {seeing(clustered(model.ByHand, held, "7", "7", "9"), "node1 node2"), false},
	} {
		words := Of(c.state, allAnswer, moment)[0].LookalikeWords()
		if strings.Contains(words, "node1 and node2 have the same serial number") != c.explained {
			t.Errorf("%s: %q", name, words)
		}
	}
}
