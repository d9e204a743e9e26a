package fsm

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func testOrder(act string, der []byte, nodes ...string) *commands.OrderCertificate {
	return &commands.OrderCertificate{Act: act, Slot: "payments", Nodes: nodes, SHA256: fmt.Sprintf("%x", sha256.Sum256(der)),
		Order: model.CertificateOrder{DER: der, ID: []byte{1}, Label: []byte("ca"), Key: "key-1"}}
}

func keysAct(id, name string, claims ...string) *commands.BeginAct {
	return &commands.BeginAct{ID: id, Act: name, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys, Claims: model.ListOf(claims...)}
}

// ordersAll sets the fields of this file that no history leaves set.
func ordersAll(s *state.State) {
	inv := s.Keys["payments"]["node1"]
	order := testOrder("", []byte{0x30})
	order.Order.Index = 7
	order.Order.ByClient = true
	inv.Orders = map[string]model.CertificateOrder{order.SHA256: order.Order}
	inv.Freezing = map[string]uint64{"key-1": 8}
	subject := map[string][]byte{"CKA_SUBJECT": {0x30, 0}}
	inv.Attributes = map[string]model.PendingChange{"key-1": {Index: 9}}
	change := model.AttributeRecord{Slot: "payments", Key: "key-1", Order: model.AttributeOrder{Key: subject, Public: subject, Revoke: 1},
		Sources: []string{"node1"}}
	s.AttributeRecords = map[string]model.AttributeRecord{"key-1 payments": change}
	h := inv.List().Get("key-1")
	h.FromClients = h.Certs
	h.Guessed = true
	s.Certificates[0].Label = []byte("ca")
	s.Certificates[0].Evictable = true
	s.Keys["payments"]["node1"] = inv.WithKey("key-1", h)
	s.Unmet = map[string]model.Unmet{"key-1 payments": {Slot: "payments", Key: "key-1", Client: "app", Attributes: []string{model.NotExtractable},
		Sealable: true, Promised: true, ImportedBy: "account/anna"}}
	slot := s.Slots["payments"]
	slot.DeliveryEnded = epoch
	slot.Seats = cow.With(slot.Seats, "node8", model.Seat{Node: "node8", KnownTo: model.ListOf("nginx")})
	s.Slots["payments"] = slot
	act := s.Acts["act-2"]
	act.Claims = model.ListOf("name")
	s.Acts["act-2"] = act
}

func TestFreezeOrders(t *testing.T) {
	s := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	s = play(t, s,
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", anna, &commands.SetTrust{Trusting: "node2", Trusted: "node1", Trust: true}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("new")}, Complete: true}},
		step{"node1", anna, keysAct("change", model.ActCertificateChange)},
		step{"node1", anna, keysAct("freeze", model.ActKeyFreeze)})
	_, err := try(t, s, step{"node1", daemon1, &commands.FreezeKey{Act: "change", Slot: "payments", Nodes: []string{"node2"}, Key: "new"}})
	wantCode(t, err, model.NotFound)
	wantCode(t, s.CheckFreeze("payments", "new", s.Keys["payments"]["node1"].List().Get("new").Since.Add(model.FreezeWithin+1)), model.Conflict)

	s = play(t, s, step{"node1", daemon1, &commands.FreezeKey{Act: "freeze", Slot: "payments", Nodes: []string{"node1", "node2"}, Key: "new"}})
	index := s.Index
	s = play(t, s, step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("new")}, Complete: true}},
		step{"node1", daemon1, &commands.ReportOrders{Slot: "payments", Done: []uint64{index}}})
	if held := s.Keys["payments"]; held["node1"].Freezing != nil || held["node2"].Freezing["new"] != index {
		t.Errorf("orders of node1: %v; of node2: %v", held["node1"].Freezing, held["node2"].Freezing)
	}
}

func TestOrders(t *testing.T) {
	base := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	base = play(t, base,
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", anna, &commands.SetTrust{Trusting: "node2", Trusted: "node1", Trust: true}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("old")}, Complete: true}},
		step{"node1", anna, keysAct("create", commands.ActKeyCreate, "name")},
		step{"node1", anna, keysAct("change", model.ActCertificateChange)},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("theirs")}, Complete: true}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("new"), testHeld("theirs")}}})

	der := []byte{0x30}
	for name, c := range map[string]struct {
		step
		want model.Code
	}{
		"an order without an act":         {step{"node1", daemon1, testOrder("none", der, "node2")}, model.NotFound},
		"an order in another kind of act": {step{"node1", daemon1, testOrder("create", der, "node2")}, model.NotFound},
		"an order in another node's act":  {step{"node2", daemon2, testOrder("change", der, "node1")}, model.NotFound},
		"abandoning an older key":         {step{"node1", daemon1, &commands.AbandonKey{Act: "create", Slot: "payments", Key: "old"}}, model.Conflict},
		"abandoning another node's key":   {step{"node1", daemon1, &commands.AbandonKey{Act: "create", Slot: "payments", Key: "theirs"}}, model.Conflict},
		"a name that is claimed":          {step{"node2", anna, keysAct("second", commands.ActKeyCreate, "other", "name")}, model.Changed},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := try(t, base, c.step)
			wantCode(t, err, c.want)
		})
	}

	t.Run("a node that does not trust the sender", func(t *testing.T) {
		s := play(t, base.ScratchCopy(), step{"node1", anna, &commands.SetTrust{Trusting: "node2", Trusted: "node1"}})
		_, err := try(t, s, step{"node1", daemon1, testOrder("change", der, "node2")})
		wantCode(t, err, model.Conflict)
	})

	t.Run("a report of a replaced order", func(t *testing.T) {
		removal := testOrder("change", der, "node2")
		removal.Order = model.CertificateOrder{}
		s := play(t, base.ScratchCopy(), step{"node1", daemon1, testOrder("change", der, "node2")}, step{"node1", daemon1, removal})
		last := s.Index
		s = play(t, s, step{"node2", daemon2, &commands.ReportOrders{Slot: "payments", Done: []uint64{last - 1}}})
		if left := s.Keys["payments"]["node2"].Orders; len(left) != 1 || left[removal.SHA256].DER != nil {
			t.Fatalf("left are %+v", left)
		}
		if s = play(t, s, step{"node2", daemon2, &commands.ReportOrders{Slot: "payments", Done: []uint64{last}}}); s.Keys["payments"]["node2"].Orders != nil {
			t.Error("the order is still there")
		}
	})

	t.Run("an abandoned key that arrives later", func(t *testing.T) {
		s := play(t, base.ScratchCopy(), step{"node1", daemon1, &commands.AbandonKey{Act: "create", Slot: "payments", Key: "new"}},
			step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("new")}}})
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
		s := play(t, purposeBase(t, testHeld("key-1")), step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightCertificates)}},
			step{"node1", model.Actor{Kind: model.ByClient, Name: "app"}, keysAct("change", model.ActCertificateChange)}, step{"node1", daemon1, order})
		given := s.Keys["payments"]["node2"].Orders[order.SHA256]
		if given.Client != "app" || given.Node != "node1" {
			t.Fatalf("node2 cannot judge %+v", given)
		}

		s = play(t, s, step{"node2", daemon2, &commands.ReportOrders{Slot: "payments", Refused: []model.RefusedOrder{{Index: given.Index, Key: "key-2"}}}})
		first := s.Keys["payments"]["node1"].Orders[order.SHA256]
		second, waits := s.Keys["payments"]["node2"].Orders[order.SHA256]
		if removed := len(first.DER) == 0; removed != adds || waits != adds || len(second.DER) > 0 {
			t.Errorf("new %v: the orders are %+v and %+v", adds, first, second)
		}
		if e := s.Audit[len(s.Audit)-1]; e.Act != model.ActOrderRefused || e.Alert != model.AlertDenied {
			t.Errorf("the last entry is %+v", e)
		}
	}
}

// A request that was approved before the upgrade has no Reserves, and must still cover the repeated act.
func TestReservesNeedNoApproval(t *testing.T) {
	act := keysAct("rename", commands.ActKeyRename)
	s := new(state.State)
	before, _, _ := rules.ApprovalHash(s, act, anna, "node1")
	act.Reserves = model.ListOf("name")
	if after, _, err := rules.ApprovalHash(s, act, anna, "node1"); err != nil || after != before {
		t.Errorf("hash = %q, %v; want %q", after, err, before)
	}
}

// A node that is slow or cut off may have a key with the reserved name, so only the end of its act frees that.
func TestNamesStayReserved(t *testing.T) {
	s := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	s = play(t, s,
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", anna, keysAct("slow", commands.ActKeyCreate, "name")},
		step{"node1", anna, keysAct("change", model.ActCertificateChange, "key")})
	s.Index += 3600 // seconds

	again := step{"node2", anna, keysAct("again", commands.ActKeyCreate, "name")}
	if _, err := try(t, s, again); err == nil || model.AsError(err).Reason != "name-reserved" {
		t.Errorf("an hour later: %v", err)
	}

	s = play(t, s, step{"node2", anna, keysAct("other", model.ActCertificateChange, "key")})
	play(t, s, step{"node1", daemon1, &commands.EndAct{ID: "slow", Result: model.Failed}}, again)
}

func TestAttributeOrders(t *testing.T) {
	client := model.Actor{Kind: model.ByClient, Name: "app"}
	s := play(t, purposeBase(t, testHeld("key-1")), step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightRename)}},
		step{"node1", client, keysAct("describe", model.ActKeyDescribe)}, step{"node1", anna, keysAct("restrict", model.ActKeyRestrict)})
	ordering := func(act string, o model.AttributeOrder) step {
		return step{"node1", daemon1, &commands.OrderAttributes{Act: act, Slot: "payments", Nodes: []string{"node2"}, Key: "key-1", Order: o}}
	}

	_, err := try(t, s, step{"node1", client, keysAct("denied", model.ActKeyRestrict)})
	wantCode(t, err, model.Denied)
	_, err = try(t, s, ordering("describe", model.AttributeOrder{Revoke: 1}))
	wantCode(t, err, model.NotFound)
	wantCode(t, commands.CheckAttributes(map[string][]byte{"CKA_EXTRACTABLE": {1}}), model.Invalid)

	s = play(t, s, ordering("restrict", model.AttributeOrder{Revoke: 1}))
	first := s.Index
	s = play(t, s, ordering("describe", model.AttributeOrder{Key: map[string][]byte{"CKA_END_DATE": []byte("20400101")}}),
		step{"node2", daemon2, &commands.ReportOrders{Slot: "payments", Changed: map[string]uint64{"key-1": first}}})
	left := s.Keys["payments"]["node2"].Attributes["key-1"]
	change := s.ChangedAttributes("payments", "key-1")
	if left.Index <= first || change.Revoke != 1 || string(change.Key["CKA_END_DATE"]) != "20400101" {
		t.Fatalf("after a report of the first order, node2 has %+v for %+v", left, change)
	}

	s = play(t, s, step{"node2", daemon2, &commands.ReportOrders{Slot: "payments", Changed: map[string]uint64{"key-1": left.Index}}})
	if orders := s.Keys["payments"]["node2"].Attributes; orders != nil {
		t.Errorf("node2 still has %+v", orders)
	}
}
