package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func TestAttributeChangesAreRepeated(t *testing.T) {
	narrow := testHeld("key-1")
	narrow.Traits = "u0"
	wide := narrow
	wide.Traits = "u1"
	removes := step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1"}}}
	pending := func(s *state.State) uint64 { return s.Keys["payments"]["node2"].Attributes["key-1"].Index }

	ordered := play(t, purposeBase(t, wide), step{"node1", anna, keysAct("restrict", model.ActKeyRestrict)},
		step{"node1", daemon1, &commands.OrderAttributes{Act: "restrict", Slot: "payments", Nodes: []string{"node2"}, Key: "key-1",
			Order: model.AttributeOrder{Revoke: 1}}})
	done := play(t, ordered, reportsKey("node2", narrow),
		step{"node2", daemon2, &commands.ReportOrders{Slot: "payments", Changed: map[string]uint64{"key-1": pending(ordered)}}})
	if pending(done) != 0 {
		t.Fatal("the report of the change has caused another order")
	}

	distrusting := *done
	distrusting.Trust = cow.Without(done.Trust, "node2")

	for name, c := range map[string]struct {
		from   *state.State
		steps  []step
		orders bool
	}{
		"the same attributes":           {done, []step{reportsKey("node2", narrow)}, false},
		"an old copy of the token":      {done, []step{reportsKey("node2", wide)}, true},
		"from a package or backup":      {done, []step{removes, reportsKey("node2", wide)}, true},
		"back while an order waits":     {ordered, []step{removes, reportsKey("node2", wide)}, true},
		"the source is not trusted now": {&distrusting, []step{reportsKey("node2", wide)}, false},
	} {
		s := play(t, c.from, c.steps...)
		if got := pending(s) == s.Index; got != c.orders {
			t.Errorf("%s: node2 has a new order: %v", name, got)
		}
		if s.ChangedAttributes("payments", "key-1").Revoke != 1 {
			t.Errorf("%s: the change is forgotten", name)
		}
	}
}

// The keys of one report get orders with the same index. The end of one must not end the others.
func TestRepeatedChangesEndOneByOne(t *testing.T) {
	s := *purposeBase(t, testHeld("key-1"))
	keys := []model.Held{testHeld("key-2"), testHeld("key-3")}
	for _, key := range keys {
		record := model.AttributeRecord{Slot: "payments", Key: key.Fingerprint, Order: model.AttributeOrder{Revoke: 1}, Sources: []string{"node2"}}
		s.AttributeRecords = cow.With(s.AttributeRecords, model.DestructionName("payments", key.Fingerprint), record)
	}

	ordered := play(t, &s, step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: keys}})
	if orders := ordered.Keys["payments"]["node2"].Attributes; len(orders) != 2 {
		t.Fatalf("node2 has the orders %v", orders)
	}

	after := play(t, ordered, step{"node2", daemon2, &commands.ReportOrders{Slot: "payments", Changed: map[string]uint64{"key-2": ordered.Index}}})
	if orders := after.Keys["payments"]["node2"].Attributes; len(orders) != 1 || orders["key-3"].Index != ordered.Index {
		t.Errorf("after the first change, node2 has the orders %v", orders)
	}
}

func TestAttributeRecordEndsWithItsKey(t *testing.T) {
	record := model.AttributeRecord{Slot: "payments", Key: "key-1", Order: model.AttributeOrder{Revoke: 1}}
	before := &state.State{AttributeRecords: map[string]model.AttributeRecord{"key-1 payments": record}}
	for name, c := range map[string]struct {
		node    model.Destroyed
		revoked uint16
	}{
		"the order can be withdrawn": {model.Destroyed{}, 1},
		"the key is destroyed":       {model.Destroyed{Time: epoch}, 0},
	} {
		s := *before
		s.Destroyed = map[string]model.Destruction{"key-1 payments": {Slot: "payments", Nodes: map[string]model.Destroyed{"node1": c.node}}}
		trackAttributes(&s, before, nil, model.Meta{})
		if got := s.ChangedAttributes("payments", "key-1").Revoke; got != c.revoked {
			t.Errorf("%s: the revoked usages are %d, want %d", name, got, c.revoked)
		}
	}
}
