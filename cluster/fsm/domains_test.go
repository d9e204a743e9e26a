package fsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// testDomain is a domain of slot "payments" for the recovery code "one".
func testDomain(id, replaces string) *commands.SetDomain {
	code := testRecoveryCode("one", "")
	c := &commands.SetDomain{Slot: "payments", ID: id, Replaces: replaces, By: anna,
		Sealed: model.SealedDomain{Lock: code.Lock, Key: make([]byte, model.WrappedForBackups), Code: digest(code)}}
	if replaces != "" {
		c.Sealed.Vouch = []byte("vouch")
	}
	return c
}

// domainsAll sets the fields of key domains that history does not.
func domainsAll(s *state.State) {
	slot := s.Slots["payments"]
	slot.Domain = model.Domain{ID: "0123456789abcdef0123456789abcdef", Created: epoch, By: "account/anna", Node: "node1", Sealed: testDomain("", "earlier").Sealed}
	slot.Domain.Sealed.Cards = true
	s.Backup.OfficerLocks = []model.SealedDomain{{Lock: []byte("replaced"), Code: "code"}}
	slot.Officers = map[string]model.Officer{"node1": {Serial: "100", Lock: model.LockID(nil), Key: "6b6579", SpareLock: model.LockID(nil), SpareKey: "6b6579"}}
	slot.Domain.Sealed.Spare = testSpare(epoch)
	seat := slot.Seats["node1"]
	seat.Domain = slot.Domain.ID
	seat.NoDomain = "no reason"
	seat.Family = "yubihsm"
	seat.WrappingKey = "1"
	seat.NoWrappingKey = "no reason"
	seat.NotSent = "Ed25519"
	seat.NotReceived = "Ed25519"
	seat.NotBackedUp = "Ed25519"
	seat.NoCertificates = true
	seat.NoSeal = true
	slot.WrappingKeys = []model.WrappingKey{{ID: "1", Name: "yubihsm:0010", Holders: "Ann", Public: []byte{1}, Blob: []byte{2},
		Set: epoch, By: "anna", Ended: true}}
	slot.Seats = cow.With(slot.Seats, "node1", seat)
	s.Slots = cow.With(s.Slots, "payments", slot)
	s.Acts = cow.With(s.Acts, "ceremony", model.Act{ID: "ceremony", Started: epoch, Domain: true})
	inv := s.Keys["payments"]["node1"]
	key := testHeld("key-protected")
	key.Protected = true
	key.Born = true
	key.ProtectedSince = epoch
	inv = inv.WithKey(key.Fingerprint, key)
	s.Keys = cow.With(s.Keys, "payments", cow.With(s.Keys["payments"], "node1", inv))
}

func TestDomainNeedsCeremony(t *testing.T) {
	first := strings.Repeat("1", commands.DomainIDLength)
	second := strings.Repeat("2", commands.DomainIDLength)
	s := unruled(t, ruled(t), step{"node1", anna, testRecoveryCode("one", "")})
	_, err := try(t, s, step{"node1", daemon1, testDomain(first, "")})
	wantCode(t, err, model.Denied)

	begin := &commands.BeginAct{ID: "act-9", Act: "domain.create", Object: "slot/payments", Slot: "payments", Permission: model.MayManageSlots, Domain: true}
	s = play(t, s, step{"node1", anna, begin})
	_, err = try(t, s, step{"node2", model.Actor{Kind: model.ByNode, Name: "node2"}, testDomain(first, "")})
	wantCode(t, err, model.Denied)

	s = play(t, s, step{"node1", daemon1, testDomain(first, "")})
	if slot := s.Slots["payments"]; !slot.Domain.Opens(s.Backup) || !slot.OutsideDomain("node1") {
		t.Errorf("the domain must open, and its token has proved nothing yet: %+v", slot)
	}
	_, err = try(t, s, step{"node1", daemon1, testDomain(second, "")})
	wantCode(t, err, model.Conflict)
	unvouched := testDomain(second, first)
	unvouched.Sealed.Vouch = nil
	if unvouched.Validate() == nil {
		t.Error("a domain replaces another without a confirmation")
	}

	s = playApproved(t, s, step{"node1", daemon1, testDomain(second, first)}, step{"node1", anna, testRecoveryCode("two", "one")})
	if s.Slots["payments"].Domain.Opens(s.Backup) {
		t.Error("a new recovery code opens the domain")
	}
}

func testSpare(set time.Time) model.SpareSeal {
	return model.SpareSeal{Code: model.LockID(nil), Lock: []byte("lock"), Key: make([]byte, model.WrappedForBackups), Vouch: make([]byte, 32),
		Link: []byte("link"), Set: set}
}

func TestSpareCode(t *testing.T) {
	id := strings.Repeat("1", commands.DomainIDLength)
	begin := func(act string) *commands.BeginAct {
		return &commands.BeginAct{ID: strings.ReplaceAll(act, ".", "-"), Act: act, Object: "slot/payments", Slot: "payments",
			Permission: model.MayManageSlots, Domain: true}
	}

	report := func(p model.SpareSeal) step {
		c := testDomain(id, id)
		c.Sealed.Spare = p
		return step{"node1", daemon1, c}
	}

	named := func(s *state.State) bool {
		return slices.ContainsFunc(s.SlotAccess("payments", epoch), func(g access.Grant) bool { return g.Way == access.SpareCode })
	}

	none := unruled(t, ruled(t), step{"node1", anna, testRecoveryCode("one", "")})
	none = play(t, none, step{"node1", anna, begin("domain.create")}, step{"node1", daemon1, testDomain(id, "")})
	_, err := try(t, none, report(testSpare(time.Time{}))) // in another ceremony
	wantCode(t, err, model.Denied)
	if _, officers := accessRules(none, begin(spareCreate), model.Meta{Node: "node1", Actor: carl}); len(officers) != 1 {
		t.Errorf("a crypto officer needs the approvals %v", officers)
	}

	added := play(t, none, step{"node1", anna, begin(spareCreate)}, report(testSpare(time.Time{})))
	_, err = try(t, added, report(model.SpareSeal{})) // of a ceremony that began earlier
	wantCode(t, err, model.Conflict)
	removed := play(t, added, step{"node1", anna, begin(spareRemove)}, report(model.SpareSeal{Set: added.Slots["payments"].Domain.Sealed.Spare.Set}))
	histories := []*state.State{none, added, removed}
	for i, s := range histories {
		for j, returning := range histories {
			if got := named(carry(t, s, &commands.CarrySeat{Domain: returning.Slots["payments"].Domain})); got != (histories[max(i, j)] == added) {
				t.Errorf("a node returns from state %d to state %d, and a spare code has access: %t", j, i, got)
			}
		}
	}
}
