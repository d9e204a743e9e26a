package coverage

import (
	"reflect"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestLosses(t *testing.T) {
	keys := func(fingerprints ...string) model.Inventory {
		i := model.Inventory{}
		for _, fp := range fingerprints {
			i = i.WithKey(fp, model.Held{Fingerprint: fp})
		}
		return i
	}
	s := &state.State{
		Nodes: map[string]model.Node{"node1": {Name: "node1"}, "node2": {Name: "node2"}, "node3": {Name: "node3"}},
		Slots: map[string]model.Slot{
			"payments": {Label: "payments", Seats: map[string]model.Seat{"node1": {}, "node2": {Mode: model.Shared}}},
			"ca":       {Label: "ca", Seats: map[string]model.Seat{"node2": {Next: 1}}},
			"tsa":      {Label: "tsa", Seats: map[string]model.Seat{"node1": {}}},
		},
		Keys: map[string]map[string]model.Inventory{
			"payments": {"node1": keys("a", "b"), "node2": keys("b", "c")},
			"ca":       {"node2": keys("d")},
		},
		Apps: map[string]model.App{"here": {Nodes: []string{"node2"}}, "both": {Nodes: []string{"node1", "node2"}}, "all": {}},
	}
	want := Losses{Node: "node2", Member: true, Keys: 3, Alone: 2, Apps: []string{"here"}, Slots: []LossesSlot{
		{Slot: "ca", Keys: 1, Alone: 1, Shared: true, Others: []string{}}, {Slot: "payments", Keys: 2, Alone: 1, Shared: true, Others: []string{"node1"}}}}
	want.Loss, _ = fsm.LossWithNode(s, "node2")
	if got := Lost(s, "node2"); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	if got := Lost(s, "node4"); got.Member || len(got.Slots)+len(got.Apps)+got.Keys != 0 {
		t.Errorf("of no member: %+v", got)
	}
}
