package fsm

import "testing"

func TestAttributeChangesAreRepeated(t *testing.T) {
	narrow := testHeld("key-1")
	narrow.Traits = "u0"
	wide := narrow
	wide.Traits = "u1"
	removes := step{"node2", daemon2, &ReportKeys{Slot: "payments", Remove: []string{"key-1"}}}
	pending := func(s *State) uint64 { return s.Keys["payments"]["node2"].Attributes["key-1"].Index }

	ordered := play(t, purposeBase(t, wide), step{"node1", anna, keysAct("restrict", keyRestrict)},
		step{"node1", daemon1, &OrderAttributes{Act: "restrict", Slot: "payments", Nodes: []string{"node2"}, Key: "key-1", Order: AttributeOrder{Revoke: 1}}})
	done := play(t, ordered, reportsKey("node2", narrow), step{"node2", daemon2, &ReportOrders{Slot: "payments", Done: []uint64{pending(ordered)}}})
	if pending(done) != 0 {
		t.Fatal("the report of the change has caused another order")
	}

	distrusting := *done
	distrusting.Trust = without(done.Trust, "node2")

	for name, c := range map[string]struct {
		from   *State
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

func TestAttributeRecordEndsWithItsKey(t *testing.T) {
	record := AttributeRecord{Slot: "payments", Key: "key-1", Order: AttributeOrder{Revoke: 1}}
	before := &State{AttributeRecords: map[string]AttributeRecord{"key-1 payments": record}}
	for name, c := range map[string]struct {
		node    Destroyed
		revoked uint16
	}{
		"the order can be withdrawn": {Destroyed{}, 1},
		"the key is destroyed":       {Destroyed{Time: epoch}, 0},
	} {
		s := *before
		s.Destroyed = map[string]Destruction{"key-1 payments": {Slot: "payments", Nodes: map[string]Destroyed{"node1": c.node}}}
		s.trackAttributes(before, nil, Meta{})
		if got := s.ChangedAttributes("payments", "key-1").Revoke; got != c.revoked {
			t.Errorf("%s: the revoked usages are %d, want %d", name, got, c.revoked)
		}
	}
}
