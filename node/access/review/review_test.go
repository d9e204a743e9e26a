package review

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

type offlinePeers struct{ Peers }

func (offlinePeers) HoldsOwner(string) (holds, known bool) { return true, true }

// An answer to the warning of a loss does not cover a risk to the majority that has come since.
func TestDigestCoversEachWarning(t *testing.T) {
	removal := func(loss string, offline ...string) Review {
		before := &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}}}
		after := &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}}}
		c := comparison{Preview: state.Preview{Before: before, After: after, Loss: &model.Error{Message: loss}}, peers: offlinePeers{}, offline: offline}
		return c.run()
	}
	seen := removal("1 key is lost")
	if r := removal("1 key is lost", "node2"); r.Digest == seen.Digest {
		t.Errorf("%q counts as %q", r.Warning, seen.Warning)
	}
	if removal("2 keys are lost").Digest != seen.Digest {
		t.Error("a slot that gets keys all the time can never be confirmed")
	}
}

// A token whose listing is incomplete may have keys that the state does not name.
func TestIncompleteListingIsNamed(t *testing.T) {
	before := &state.State{
		Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{"node1": {}, "node2": {}}}},
		Keys:  map[string]map[string]model.Inventory{"ca": {"node1": {Incomplete: true}, "node2": {Reported: longAgo}}},
	}
	leaving := func(stays string) Review {
		after := &state.State{Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{stays: {}}}}}
		c := comparison{Preview: state.Preview{Before: before, After: after}, peers: offlinePeers{}}
		return c.run()
	}

	if r := leaving("node2"); !r.Asks() || !strings.Contains(r.Consequences[0].Text, "node1 does not list all objects") {
		t.Errorf("node1 leaves: %+v", r)
	}
	if r := leaving("node1"); r.Asks() {
		t.Errorf("node2 leaves: %+v", r)
	}
}
