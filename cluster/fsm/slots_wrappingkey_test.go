package fsm

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/internal/cow"
)

func testWrappingKey(secret byte) *commands.SetWrappingKey {
	test := bytes.Repeat([]byte{secret}, 32)
	return &commands.SetWrappingKey{Slot: "payments", Name: "yubihsm:0010", Holders: "Ann and Bob", Public: test, Blob: test}
}

func TestWrappingKeyWidensAccess(t *testing.T) {
	first := step{"node1", anna, testWrappingKey(1)}
	second := step{"node1", anna, testWrappingKey(2)}
	none := step{"node1", anna, &commands.SetWrappingKey{Slot: "payments"}}
	s := twoCopies(t)

	for i, c := range []struct {
		step
		widens  bool
		holders int
	}{{first, true, 1}, {first, false, 1}, {second, true, 2}, {none, false, 2}, {first, true, 2}} {
		after := play(t, s, c.step)
		listed := slices.DeleteFunc(after.KeyAccess("root", epoch), func(g access.Grant) bool { return g.Way != access.WrappingKey })
		if changes := rules.CompareAccess(s, after); (len(changes) > 0) != c.widens || len(listed) != c.holders {
			t.Errorf("step %d adds %v, and lists %v", i, changes, listed)
		}
		s = after
	}

	if _, err := try(t, s, step{"node1", as("clara"), second.cmd}); !errors.Is(err, model.Denied) {
		t.Errorf("without the role of security officer: %v", err)
	}
}

func TestBackupUnderWrappingKey(t *testing.T) {
	s := play(t, paidUp(t), step{"node1", anna, testWrappingKey(1)})
	id := s.Slots["payments"].WrappingKey().ID
	backup := backsUpRoot("node1", false)
	backup[1].cmd.(*commands.ReportBackedUp).Files[0].Under = id

	s = play(t, s, backup...)
	reports := func(r commands.ReportSeat) step { r.Slot = "payments"; return byNode("node2", &r) }
	for i, c := range []struct {
		step
		want model.Availability
	}{
		{reports(commands.ReportSeat{State: model.Active}), model.LockedOut},
		{reports(commands.ReportSeat{State: model.Active, Wrapping: model.Wrapping{WrappingKey: id}}), model.Restorable},
		{step{"node1", anna, testWrappingKey(2)}, model.Unreachable},
		{step{"node1", anna, testWrappingKey(1)}, model.Restorable},
		{reports(commands.ReportSeat{State: model.Broken, Wrapping: model.Wrapping{WrappingKey: id}}), model.LockedOut},
	} {
		if s = play(t, s, c.step); s.Copies("payments").Best("root", rules.AnyNode) != c.want {
			t.Errorf("after step %d, the availability is not %d", i, c.want)
		}
	}

	s = play(t, s, holdsKey("node1", "root"), reportsGone("node1"))
	if _, err := try(t, s, step{"node1", anna, &commands.SetWrappingKey{Slot: "payments"}}); model.LossID(err) == "" {
		t.Errorf("the last backup of a vanished key stops counting: %v", err)
	}
}

func TestWrappingKeyOutlivesTokens(t *testing.T) {
	s := playLosing(t, twoCopies(t), step{"node1", anna, testWrappingKey(1)})
	was := s.Slots["payments"]
	for _, node := range cow.SortedKeys(was.Seats) {
		s = playLosing(t, s, step{node, anna, &commands.RemoveSeat{Slot: "payments", Node: node}})
	}
	s = play(t, s, step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: was.Seats["node1"]}})
	if got := s.Slots["payments"].WrappingKey(); got.ID != was.WrappingKey().ID {
		t.Errorf("the slot comes back with %+v", got)
	}
}
