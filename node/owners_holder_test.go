package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

func TestOwnerKeyIsFollowedUntilItIsReplaced(t *testing.T) {
	s := &state.State{Cluster: model.Info{Owner: []byte("first")}, Nodes: map[string]model.Node{"node1": {}, "node2": {}}}
	answers := map[string]acts.Seen{"node2": {Answers: true}}
	var seen ownerSighting

	check := func(when, holder string, gone bool, advice string) {
		t.Helper()
		seen = seen.after(s, func(node string) acts.Seen { return answers[node] })
		got := seen.holder(s)
		remedy := ownerRemedy(s, got, "bring a certificate")
		if got != holder || OwnerKeyGone(s, got) != gone || !strings.HasPrefix(remedy, advice) {
			t.Errorf("%s: the holder is %q, gone is %v, and the advice is %q", when, got, OwnerKeyGone(s, got), remedy)
		}
	}

	check("never seen", "", false, "if the owner key is offline, bring a certificate")

	answers["node1"] = acts.Seen{Answers: true, Health: acts.Health{HoldsOwner: true}}
	check("online", "node1", false, "start node1")

	delete(answers, "node1")
	check("offline", "node1", false, "start node1")

	delete(s.Nodes, "node1")
	check("removed", "node1", true, "it was on node1, which has been removed")

	s.Cluster.Next = []byte("second")
	check("being replaced", "node1", false, "the owner is being replaced")

	s.Cluster = model.Info{Owner: []byte("second")}
	check("replaced by an offline key", "", false, "if the owner key is offline")
}
