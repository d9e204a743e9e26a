package fsm

import (
	"slices"
	"testing"
	"time"
)

// twoTokens returns a slot in which two nodes have the same three keys.
func twoTokens(t *testing.T) *State {
	keys := []Held{testHeld("key-1"), testHeld("key-2"), testHeld("key-3")}
	return play(t, play(t, new(State), append(founding(), admission("node2", 2)...)...),
		step{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: keys, Complete: true}},
		step{"node2", daemon2, &ReportKeys{Slot: "payments", Put: keys, Complete: true}})
}

// A wiped token that is taken into its slot again gets its keys, except those that a program or a person has removed from it.
func TestWipedTokenIsNew(t *testing.T) {
	rest := []string{"key-2", "key-3"}
	s := play(t, twoTokens(t),
		step{"node2", daemon2, &ReportKeys{Slot: "payments", Remove: []string{"key-1"}, Complete: true}},
		step{"node2", anna, &BeginAct{ID: "a", Act: keyRemoveHere, Object: "slot/payments", Slot: "payments", Permission: MayManageKeys,
			Keys: ListOf(ActKey{Fingerprint: "key-2"})}},
		step{"node2", daemon2, &ReportKeys{Slot: "payments", Remove: rest, Wiped: rest, Complete: true}})
	if gone := s.Keys["payments"]["node2"].Gone; len(gone) != 3 {
		t.Errorf("while the token stays in the slot, these keys count as removed: %v", sorted(gone))
	}

	s = play(t, s,
		step{"node2", daemon2, &LeaveSlot{Slot: "payments", Serial: "200"}},
		step{"node2", anna, &PutSeat{Slot: "payments", Seat: testSeat("200")}})
	if gone := sorted(s.Keys["payments"]["node2"].Gone); !slices.Equal(gone, []string{"key-1", "key-2"}) {
		t.Errorf("after its return, these keys count as removed: %v", gone)
	}
}

func TestWipeTakesOtherObjects(t *testing.T) {
	objects := map[string]GoneDatum{"earlier": {At: epoch.Add(-time.Hour)}, "wiped": {At: epoch.Add(-time.Second)}}
	inv := Inventory{Gone: map[string]Gone{"key": {At: epoch, Wiped: true}}, DataGone: objects, Keyless: Objects{Gone: objects}}.withoutWiped()
	if left := slices.Concat(sorted(inv.Gone), sorted(inv.DataGone), sorted(inv.Keyless.Gone)); !slices.Equal(left, []string{"earlier", "earlier"}) {
		t.Errorf("these count as removed: %v", left)
	}
}

// The key of a device that an earlier program has listed does not vanish when a later one leaves it out.
func TestDeviceKeyDoesNotVanish(t *testing.T) {
	own := []string{"device-key"}
	s := play(t, twoTokens(t),
		step{"node2", daemon2, &ReportKeys{Slot: "payments", Put: []Held{testHeld(own[0])}, Complete: true}},
		step{"node2", daemon2, &ReportKeys{Slot: "payments", Remove: own, OfDevice: own, Complete: true}})
	if inv := s.Keys["payments"]["node2"]; inv.List().Len() != 3 || len(inv.Gone)+len(s.Vanished) > 0 {
		t.Errorf("listed: %v; removed: %v; vanished: %v", sorted(inv.List().Map()), sorted(inv.Gone), sorted(s.Vanished))
	}
}
