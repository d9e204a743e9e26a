package fsm

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// twoTokens returns a slot in which two nodes have the same three keys.
func twoTokens(t *testing.T) *state.State {
	keys := []model.Held{testHeld("key-1"), testHeld("key-2"), testHeld("key-3")}
	return play(t, play(t, new(state.State), append(founding(), admission("node2", 2)...)...),
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: keys, Complete: true}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: keys, Complete: true}})
}

// A wiped token that is taken into its slot again gets its keys, except those that a program or a person has removed from it.
func TestWipedTokenIsNew(t *testing.T) {
	rest := []string{"key-2", "key-3"}
	s := play(t, twoTokens(t),
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1"}, Complete: true}},
		step{"node2", anna, &commands.BeginAct{ID: "a", Act: model.ActKeyRemoveHere, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys,
			Keys: model.ListOf(model.ActKey{Fingerprint: "key-2"})}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: rest, Wiped: rest, Complete: true}})
	if gone := s.Keys["payments"]["node2"].Gone; len(gone) != 3 {
		t.Errorf("while the token stays in the slot, these keys count as removed: %v", cow.SortedKeys(gone))
	}

	s = play(t, s,
		step{"node2", daemon2, &commands.LeaveSlot{Slot: "payments", Serial: "200"}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}})
	if gone := cow.SortedKeys(s.Keys["payments"]["node2"].Gone); !slices.Equal(gone, []string{"key-1", "key-2"}) {
		t.Errorf("after its return, these keys count as removed: %v", gone)
	}
}

func TestWipeTakesOtherObjects(t *testing.T) {
	objects := map[string]model.GoneDatum{"earlier": {At: epoch.Add(-time.Hour)}, "wiped": {At: epoch.Add(-time.Second)}}
	inv := model.Inventory{Gone: map[string]model.Gone{"key": {At: epoch, Wiped: true}}, DataGone: objects, Keyless: model.Objects{Gone: objects}}.WithoutWiped()
	if left := slices.Concat(cow.SortedKeys(inv.Gone), cow.SortedKeys(inv.DataGone), cow.SortedKeys(inv.Keyless.Gone)); !slices.Equal(left,
		[]string{"earlier", "earlier"}) {
		t.Errorf("these count as removed: %v", left)
	}
}

// The key of a device that an earlier program has listed does not vanish when a later one leaves it out.
func TestDeviceKeyDoesNotVanish(t *testing.T) {
	own := []string{"device-key"}
	s := play(t, twoTokens(t),
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld(own[0])}, Complete: true}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: own, OfDevice: own, Complete: true}})
	if inv := s.Keys["payments"]["node2"]; inv.List().Len() != 3 || len(inv.Gone)+len(s.Vanished) > 0 {
		t.Errorf("listed: %v; removed: %v; vanished: %v", cow.SortedKeys(inv.List().Map()), cow.SortedKeys(inv.Gone), cow.SortedKeys(s.Vanished))
	}
}
