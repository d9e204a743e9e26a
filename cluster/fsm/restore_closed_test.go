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

// withManualToken gives a node an active token in the slot rootca. A node that is no member becomes the newest one.
func withManualToken(base *state.State, node string) *state.State {
	s := *base
	if _, member := s.Nodes[node]; !member {
		n := testNode(node)
		n.Joined = epoch.Add(time.Duration(len(s.Nodes)) * time.Hour)
		s.Nodes = cow.With(s.Nodes, node, n)
	}

	slot := s.Slots["rootca"]
	seat := enteredSeat("serial-" + node)
	seat.Node = node
	slot.Seats = cow.With(slot.Seats, node, seat)
	s.Slots = cow.With(s.Slots, "rootca", slot)
	return &s
}

// deactivatedOn deactivates the slot rootca on a node.
func deactivatedOn(base *state.State, node string) *state.State {
	s := *base
	slot := s.Slots["rootca"]
	seat := slot.Seats[node]
	seat.State = model.Down
	seat.ClosedBy = "account/anna"
	slot.Seats = cow.With(slot.Seats, node, seat)
	s.Slots = cow.With(s.Slots, "rootca", slot)
	return &s
}

// restoredOnNodes restores a cluster on the first of some nodes, and gives each an active token in the slot rootca.
func restoredOnNodes(t *testing.T, lost *state.State, nodes ...string) *state.State {
	s := restoreOn(t, lost, nodes[0], "anna")
	for _, node := range nodes {
		s = withManualToken(s, node)
	}
	return s
}

// An offline machine was restored from a larger cluster. It is restored again, under the name of one of the nodes that it has lost.
func TestOfflineSlotIsClosedOnEachNode(t *testing.T) {
	lost := manualSlot(t)
	lost.Settings.Offline = true
	slot := lost.Slots["rootca"]
	slot.Vacant = []model.Vacancy{{Node: "node9", Mode: model.Manual}}
	lost.Slots = cow.With(lost.Slots, "rootca", slot)

	s := play(t, restoreOn(t, lost, "node9", "anna"), step{"node9", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("900")}})
	if got := s.Reopened("rootca"); !slices.Equal(got, []string{"node9"}) {
		t.Errorf("the slot is to be closed on %q", got)
	}
}

// A backup is created before the checklist of a restore is finished. Its own restore must close what people have closed meanwhile.
func TestSlotClosedDuringARestore(t *testing.T) {
	base := restoreOn(t, manualSlot(t), "node9", "anna")
	base = play(t, base, enables(base, "carl"), step{"node9", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("900")}})

	offline := *base
	offline.Settings.Offline = true

	for name, s := range map[string]*state.State{"offline": &offline, "deactivated": deactivatedOn(base, "node9")} {
		if !(model.LostSlot{Access: state.LostAccessOf(s, "rootca")}).WasClosed() {
			t.Errorf("%s: the slot counts as active", name)
		}
	}
	if (model.LostSlot{Access: state.LostAccessOf(base, "rootca")}).WasClosed() {
		t.Error("a slot that nobody has closed counts as closed")
	}
}

// The cluster is lost a second time before its restore is finished, while the slot is deactivated on only one of two nodes.
func TestSlotClosedOnOneNodeDuringARestore(t *testing.T) {
	oneToken := manualSlot(t)
	twoTokens := withManualToken(oneToken, "node2")

	for _, c := range []struct {
		name   string
		lost   *state.State // at the first loss
		closes string       // the node of the first restore on which a person deactivates the slot
		nodes  []string     // of the second restore
		want   []string
	}{
		{"the same names", twoTokens, "node9", []string{"node8", "node9"}, []string{"node9"}},
		{"the same names in another order", twoTokens, "node9", []string{"node9", "node8"}, []string{"node9"}},
		{"new names", twoTokens, "node9", []string{"node5", "node6"}, []string{"node6"}},
		{"a token that the lost cluster did not have", oneToken, "node9", []string{"node8", "node9"}, []string{"node9"}},
		{"closed before the first loss", deactivatedOn(twoTokens, "node2"), "", []string{"node9", "node8"}, []string{"node9"}},
		{"closed before each loss", deactivatedOn(twoTokens, "node2"), "node8", []string{"node8", "node9"}, []string{"node8", "node9"}},
		{"never closed", twoTokens, "", []string{"node8", "node9"}, nil},
	} {
		first := restoredOnNodes(t, c.lost, "node8", "node9")
		if c.closes != "" {
			first = deactivatedOn(first, c.closes)
		}

		second := restoredOnNodes(t, first, c.nodes...)
		if got := second.Reopened("rootca"); !slices.Equal(got, c.want) {
			t.Errorf("%s: the slot is to be closed on %q, want %q", c.name, got, c.want)
		}
		if got, want := len(widenings(second)), len(widenings(first)); got != want {
			t.Errorf("%s: %d widenings after the second restore, want %d", c.name, got, want)
		}
	}
}

// A token that waits for admission leaves no vacancy, so no token of the next restore stands for it.
func TestWaitingTokenHidesNoClosing(t *testing.T) {
	first := restoredOnNodes(t, withManualToken(manualSlot(t), "node2"), "node8", "node9", "node7")
	first = deactivatedOn(first, "node9")
	slot := first.Slots["rootca"]
	seat := slot.Seats["node7"]
	seat.Waits = true
	slot.Seats = cow.With(slot.Seats, "node7", seat)
	first.Slots = cow.With(first.Slots, "rootca", slot)

	second := restoredOnNodes(t, first, "node5", "node6")
	if got := second.Reopened("rootca"); !slices.Equal(got, []string{"node6"}) {
		t.Errorf("the slot is to be closed on %q", got)
	}
}
