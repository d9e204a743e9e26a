package fsm

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

func testOrder(act string, der []byte, nodes ...string) *OrderCertificate {
	return &OrderCertificate{Act: act, Slot: "payments", Nodes: nodes, SHA256: fmt.Sprintf("%x", sha256.Sum256(der)),
		Order: CertificateOrder{DER: der, ID: []byte{1}, Label: []byte("ca"), Key: "key-1"}}
}

func keysAct(id, name string, claims ...string) *BeginAct {
	return &BeginAct{ID: id, Act: name, Object: "slot/payments", Slot: "payments", Permission: MayManageKeys, Claims: ListOf(claims...)}
}

// ordersAll sets the fields of this file that no history leaves set.
func ordersAll(s *State) {
	inv := s.Keys["payments"]["node1"]
	order := testOrder("", []byte{0x30})
	order.Order.Index = 7
	order.Order.ByClient = true
	inv.Orders = map[string]CertificateOrder{order.SHA256: order.Order}
	inv.Freezing = map[string]uint64{"key-1": 8}
	subject := map[string][]byte{"CKA_SUBJECT": {0x30, 0}}
	inv.Attributes = map[string]PendingChange{"key-1": {Index: 9}}
	change := AttributeRecord{Slot: "payments", Key: "key-1", Order: AttributeOrder{Key: subject, Public: subject, Revoke: 1}, Sources: []string{"node1"}}
	s.AttributeRecords = map[string]AttributeRecord{"key-1 payments": change}
	h := inv.List().Get("key-1")
	h.FromClients = h.Certs
	s.Certificates[0].Label = []byte("ca")
	s.Certificates[0].Evictable = true
	s.Keys["payments"]["node1"] = inv.WithKey("key-1", h)
	s.Unmet = map[string]Unmet{"key-1 payments": {"payments", "key-1", "app", []string{NotExtractable}, true, true, "account/anna"}}
	slot := s.Slots["payments"]
	slot.DeliveryEnded = epoch
	s.Slots["payments"] = slot
	act := s.Acts["act-2"]
	act.Claims = ListOf("name")
	s.Acts["act-2"] = act
}

func TestFreezeOrders(t *testing.T) {
	s := play(t, new(State), append(founding(), admission("node2", 2)...)...)
	s = play(t, s,
		step{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", anna, &SetTrust{Trusting: "node2", Trusted: "node1", Trust: true}},
		step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{testHeld("new")}, Complete: true}},
		step{"node1", anna, keysAct("change", certificateChange)},
		step{"node1", anna, keysAct("freeze", keyFreeze)})
	_, err := try(t, s, step{"node1", daemon1, &FreezeKey{"change", "payments", []string{"node2"}, "new"}})
	wantCode(t, err, NotFound)
	wantCode(t, s.CheckFreeze("payments", "new", s.Keys["payments"]["node1"].List().Get("new").Since.Add(FreezeWithin+1)), Conflict)

	s = play(t, s, step{"node1", daemon1, &FreezeKey{"freeze", "payments", []string{"node1", "node2"}, "new"}})
	index := s.Index
	s = play(t, s, step{"node2", daemon2, &ReportKeys{Slot: "payments", Put: []Held{testHeld("new")}, Complete: true}},
		step{"node1", daemon1, &ReportOrders{Slot: "payments", Done: []uint64{index}}})
	if held := s.Keys["payments"]; held["node1"].Freezing != nil || held["node2"].Freezing["new"] != index {
		t.Errorf("orders of node1: %v; of node2: %v", held["node1"].Freezing, held["node2"].Freezing)
	}
}

func TestOrders(t *testing.T) {
	base := play(t, new(State), append(founding(), admission("node2", 2)...)...)
	base = play(t, base,
		step{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", anna, &SetTrust{Trusting: "node2", Trusted: "node1", Trust: true}},
		step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{testHeld("old")}, Complete: true}},
		step{"node1", anna, keysAct("create", keyCreate, "name")},
		step{"node1", anna, keysAct("change", certificateChange)},
		step{"node2", daemon2, &ReportKeys{Slot: "payments", Put: []Held{testHeld("theirs")}, Complete: true}},
		step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{testHeld("new"), testHeld("theirs")}}})

	der := []byte{0x30}
	for name, c := range map[string]struct {
		step
		want Code
	}{
		"an order without an act":         {step{"node1", daemon1, testOrder("none", der, "node2")}, NotFound},
		"an order in another kind of act": {step{"node1", daemon1, testOrder("create", der, "node2")}, NotFound},
		"an order in another node's act":  {step{"node2", daemon2, testOrder("change", der, "node1")}, NotFound},
		"abandoning an older key":         {step{"node1", daemon1, &AbandonKey{"create", "payments", "old"}}, Conflict},
		"abandoning another node's key":   {step{"node1", daemon1, &AbandonKey{"create", "payments", "theirs"}}, Conflict},
		"a name that is claimed":          {step{"node2", anna, keysAct("second", keyCreate, "other", "name")}, Changed},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := try(t, base, c.step)
			wantCode(t, err, c.want)
		})
	}

	t.Run("a node that does not trust the sender", func(t *testing.T) {
		s := play(t, base.scratchCopy(), step{"node1", anna, &SetTrust{Trusting: "node2", Trusted: "node1"}})
		_, err := try(t, s, step{"node1", daemon1, testOrder("change", der, "node2")})
		wantCode(t, err, Conflict)
	})

	t.Run("a report of a replaced order", func(t *testing.T) {
		removal := testOrder("change", der, "node2")
		removal.Order = CertificateOrder{}
		s := play(t, base.scratchCopy(), step{"node1", daemon1, testOrder("change", der, "node2")}, step{"node1", daemon1, removal})
		last := s.Index
		s = play(t, s, step{"node2", daemon2, &ReportOrders{Slot: "payments", Done: []uint64{last - 1}}})
		if left := s.Keys["payments"]["node2"].Orders; len(left) != 1 || left[removal.SHA256].DER != nil {
			t.Fatalf("left are %+v", left)
		}
		if s = play(t, s, step{"node2", daemon2, &ReportOrders{Slot: "payments", Done: []uint64{last}}}); s.Keys["payments"]["node2"].Orders != nil {
			t.Error("the order is still there")
		}
	})

	t.Run("an abandoned key that arrives later", func(t *testing.T) {
		s := play(t, base.scratchCopy(), step{"node1", daemon1, &AbandonKey{"create", "payments", "new"}},
			step{"node2", daemon2, &ReportKeys{Slot: "payments", Put: []Held{testHeld("new")}}})
		if d, _ := s.Destruction("payments", "new"); d.Open() != 2 {
			t.Errorf("the order is %+v", d)
		}
	})
}

// A certificate that one node refuses must not stay on the others, from where it would be copied.
func TestRefusedOrder(t *testing.T) {
	for _, adds := range []bool{true, false} {
		order := testOrder("change", []byte("issuer"), "node1", "node2")
		order.Order.Adds = adds
		s := play(t, purposeBase(t, testHeld("key-1")), step{"node1", anna, &AddSigningClient{Client: pkcs11Client("app", RightCertificates)}},
			step{"node1", Actor{Kind: ByClient, Name: "app"}, keysAct("change", certificateChange)}, step{"node1", daemon1, order})
		given := s.Keys["payments"]["node2"].Orders[order.SHA256]
		if given.Client != "app" || given.Node != "node1" {
			t.Fatalf("node2 cannot judge %+v", given)
		}

		s = play(t, s, step{"node2", daemon2, &ReportOrders{Slot: "payments", Refused: []RefusedOrder{{given.Index, "key-2"}}}})
		first := s.Keys["payments"]["node1"].Orders[order.SHA256]
		second, waits := s.Keys["payments"]["node2"].Orders[order.SHA256]
		if removed := len(first.DER) == 0; removed != adds || waits != adds || len(second.DER) > 0 {
			t.Errorf("new %v: the orders are %+v and %+v", adds, first, second)
		}
		if e := s.Audit[len(s.Audit)-1]; e.Act != actOrderRefused || e.Alert != AlertDenied {
			t.Errorf("the last entry is %+v", e)
		}
	}
}

// A request that was approved before the upgrade has no Reserves, and must still cover the repeated act.
func TestReservesNeedNoApproval(t *testing.T) {
	act := keysAct("rename", keyRename)
	s := new(State)
	before, _, _ := ApprovalHash(s, act, anna, "node1")
	act.Reserves = ListOf("name")
	if after, _, err := ApprovalHash(s, act, anna, "node1"); err != nil || after != before {
		t.Errorf("hash = %q, %v; want %q", after, err, before)
	}
}

// A node that is slow or cut off may have a key with the reserved name, so only the end of its act frees that.
func TestNamesStayReserved(t *testing.T) {
	s := play(t, new(State), append(founding(), admission("node2", 2)...)...)
	s = play(t, s,
		step{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", anna, keysAct("slow", keyCreate, "name")},
		step{"node1", anna, keysAct("change", certificateChange, "key")})
	s.Index += 3600 // seconds

	again := step{"node2", anna, keysAct("again", keyCreate, "name")}
	if _, err := try(t, s, again); err == nil || AsError(err).Reason != "name-reserved" {
		t.Errorf("an hour later: %v", err)
	}

	s = play(t, s, step{"node2", anna, keysAct("other", certificateChange, "key")})
	play(t, s, step{"node1", daemon1, &EndAct{ID: "slow", Result: Failed}}, again)
}

func TestAttributeOrders(t *testing.T) {
	client := Actor{Kind: ByClient, Name: "app"}
	s := play(t, purposeBase(t, testHeld("key-1")), step{"node1", anna, &AddSigningClient{Client: pkcs11Client("app", RightRename)}},
		step{"node1", client, keysAct("describe", keyDescribe)}, step{"node1", anna, keysAct("restrict", keyRestrict)})
	ordering := func(act string, o AttributeOrder) step {
		return step{"node1", daemon1, &OrderAttributes{Act: act, Slot: "payments", Nodes: []string{"node2"}, Key: "key-1", Order: o}}
	}

	_, err := try(t, s, step{"node1", client, keysAct("denied", keyRestrict)})
	wantCode(t, err, Denied)
	_, err = try(t, s, ordering("describe", AttributeOrder{Revoke: 1}))
	wantCode(t, err, NotFound)
	wantCode(t, checkAttributes(map[string][]byte{"CKA_EXTRACTABLE": {1}}), Invalid)

	s = play(t, s, ordering("restrict", AttributeOrder{Revoke: 1}))
	first := s.Index
	s = play(t, s, ordering("describe", AttributeOrder{Key: map[string][]byte{"CKA_END_DATE": []byte("20400101")}}),
		step{"node2", daemon2, &ReportOrders{Slot: "payments", Done: []uint64{first}}})
	left := s.Keys["payments"]["node2"].Attributes["key-1"]
	change := s.ChangedAttributes("payments", "key-1")
	if left.Index <= first || change.Revoke != 1 || string(change.Key["CKA_END_DATE"]) != "20400101" {
		t.Fatalf("after a report of the first order, node2 has %+v for %+v", left, change)
	}

	s = play(t, s, step{"node2", daemon2, &ReportOrders{Slot: "payments", Done: []uint64{left.Index}}})
	if orders := s.Keys["payments"]["node2"].Attributes; orders != nil {
		t.Errorf("node2 still has %+v", orders)
	}
}
