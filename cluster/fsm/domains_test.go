package fsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// testDomain is a domain of slot "payments" for the recovery code "one".
func testDomain(id, replaces string) *SetDomain {
	code := testRecoveryCode("one", "")
	c := &SetDomain{Slot: "payments", ID: id, Replaces: replaces, By: anna,
		Sealed: SealedDomain{Lock: code.Lock, Key: make([]byte, wrappedForBackups), Code: code.digest()}}
	if replaces != "" {
		c.Sealed.Vouch = []byte("vouch")
	}
	return c
}

// domainsAll sets the fields of key domains that history does not.
func domainsAll(s *State) {
	slot := s.Slots["payments"]
	slot.Domain = Domain{"0123456789abcdef0123456789abcdef", epoch, "account/anna", "node1", testDomain("", "earlier").Sealed}
	slot.Domain.Sealed.Cards = true
	slot.Officers = map[string]Officer{"node1": {"100", LockID(nil), "6b6579", LockID(nil), "6b6579"}}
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
	slot.WrappingKeys = []WrappingKey{{"1", "yubihsm:0010", "Ann", []byte{1}, []byte{2}, epoch, "anna", true}}
	slot.Seats = with(slot.Seats, "node1", seat)
	s.Slots = with(s.Slots, "payments", slot)
	s.Acts = with(s.Acts, "ceremony", Act{ID: "ceremony", Started: epoch, Domain: true})
	inv := s.Keys["payments"]["node1"]
	key := testHeld("key-protected")
	key.Protected = true
	key.Born = true
	key.ProtectedSince = epoch
	inv = inv.WithKey(key.Fingerprint, key)
	s.Keys = with(s.Keys, "payments", with(s.Keys["payments"], "node1", inv))
}

func TestDomainNeedsCeremony(t *testing.T) {
	first := strings.Repeat("1", domainID)
	second := strings.Repeat("2", domainID)
	s := unruled(t, ruled(t), step{"node1", anna, testRecoveryCode("one", "")})
	_, err := try(t, s, step{"node1", daemon1, testDomain(first, "")})
	wantCode(t, err, Denied)

	begin := &BeginAct{ID: "act-9", Act: "domain.create", Object: "slot/payments", Slot: "payments", Permission: MayManageSlots, Domain: true}
	s = play(t, s, step{"node1", anna, begin})
	_, err = try(t, s, step{"node2", Actor{Kind: ByNode, Name: "node2"}, testDomain(first, "")})
	wantCode(t, err, Denied)

	s = play(t, s, step{"node1", daemon1, testDomain(first, "")})
	if slot := s.Slots["payments"]; !slot.Domain.Opens(s.Backup) || !slot.OutsideDomain("node1") {
		t.Errorf("the domain must open, and its token has proved nothing yet: %+v", slot)
	}
	_, err = try(t, s, step{"node1", daemon1, testDomain(second, "")})
	wantCode(t, err, Conflict)
	unvouched := testDomain(second, first)
	unvouched.Sealed.Vouch = nil
	if unvouched.validate() == nil {
		t.Error("a domain replaces another without a confirmation")
	}

	s = play(t, s, step{"node1", daemon1, testDomain(second, first)}, step{"node1", anna, testRecoveryCode("two", "one")})
	if s.Slots["payments"].Domain.Opens(s.Backup) {
		t.Error("a new recovery code opens the domain")
	}
}

func testSpare(set time.Time) SpareSeal {
	return SpareSeal{LockID(nil), []byte("lock"), make([]byte, wrappedForBackups), make([]byte, 32), []byte("link"), set}
}

func TestSpareCode(t *testing.T) {
	id := strings.Repeat("1", domainID)
	begin := func(act string) *BeginAct {
		return &BeginAct{ID: strings.ReplaceAll(act, ".", "-"), Act: act, Object: "slot/payments", Slot: "payments", Permission: MayManageSlots, Domain: true}
	}

	report := func(p SpareSeal) step {
		c := testDomain(id, id)
		c.Sealed.Spare = p
		return step{"node1", daemon1, c}
	}

	named := func(s *State) bool {
		return slices.ContainsFunc(s.SlotAccess("payments", epoch), func(g access.Grant) bool { return g.Way == access.SpareCode })
	}

	none := unruled(t, ruled(t), step{"node1", anna, testRecoveryCode("one", "")})
	none = play(t, none, step{"node1", anna, begin("domain.create")}, step{"node1", daemon1, testDomain(id, "")})
	_, err := try(t, none, report(testSpare(time.Time{}))) // in another ceremony
	wantCode(t, err, Denied)
	if _, officers := none.accessRules(begin(spareCreate), Meta{Node: "node1", Actor: carl}); len(officers) != 1 {
		t.Errorf("a crypto officer needs the approvals %v", officers)
	}

	added := play(t, none, step{"node1", anna, begin(spareCreate)}, report(testSpare(time.Time{})))
	_, err = try(t, added, report(SpareSeal{})) // of a ceremony that began earlier
	wantCode(t, err, Conflict)
	removed := play(t, added, step{"node1", anna, begin(spareRemove)}, report(SpareSeal{Set: added.Slots["payments"].Domain.Sealed.Spare.Set}))
	histories := []*State{none, added, removed}
	for i, s := range histories {
		for j, returning := range histories {
			if got := named(carry(t, s, &CarrySeat{Domain: returning.Slots["payments"].Domain})); got != (histories[max(i, j)] == added) {
				t.Errorf("a node returns from state %d to state %d, and a spare code has access: %t", j, i, got)
			}
		}
	}
}
