package coverage

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A key was renamed on node1. Coverage, waiting and the metrics agree that it is incomplete on node3, and coverage says why it stays so.
func TestIncomplete(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*state.State, *model.Slot)
		offline string
		want    Presence
		says    string
	}{
		"automatic":      {want: Incomplete, says: `another label there ("old"). It is updated automatically from node1`},
		"sender offline": {offline: "node1", want: Incomplete, says: "once node1 is online again"},
		"manual": {change: func(_ *state.State, slot *model.Slot) { slot.Sync.Mode = model.ByHand },
			want: Incomplete, says: "Create a certificate package on node1, and import it on node3"},
		"sender closed": {change: func(_ *state.State, slot *model.Slot) { slot.Seats["node1"] = model.Seat{State: model.Down} },
			want: Incomplete, says: "the slot is closed on node1"},
		"no trust": {change: func(s *state.State, _ *model.Slot) { s.Trust["node3"] = nil },
			want: Incomplete, says: "node3 does not trust node1"},
		"left out": {change: func(_ *state.State, slot *model.Slot) { slot.Sync.Nodes = []string{"node1", "node2"} },
			want: LeftOut, says: "does not participate"},
	} {
		t.Run(name, func(t *testing.T) {
			s := heldBy(map[string][]string{"node1": {"new 01 f1"}, "node2": {"old 01 f1"}, "node3": {"old 01 f1"}})
			slot := s.Slots["ca"]
			for node, version := range map[string]reconcile.Version{"node1": 7, "node2": 0, "node3": 0} {
				h := s.Keys["ca"][node].List().Get("f1")
				seat := slot.Seats[node]
				h.Stored, h.Entry = h.Label, reconcile.Entry{ID: reconcile.Name{Digest: h.ID}, Label: reconcile.Name{Digest: h.Label, Version: version}}.Encode()
				s.Nodes[node] = model.Node{Name: node, Protocol: model.Protocol}
				seat.Receiver = "statement of " + node
				s.Keys["ca"][node] = s.Keys["ca"][node].WithKey("f1", h)
				slot.Seats[node] = seat
			}

			slot.Sync.Mode = model.Automatic
			if c.change != nil {
				c.change(s, &slot)
			}

			s.Slots["ca"] = slot
			seen := func(node string) acts.Seen { return acts.Seen{Answers: node != c.offline} }
			now := time.Now()
			list := Of(s, seen, now)
			if k := list[0]; k.Key.Label != "new" || k.Nodes["node3"] != c.want || !strings.Contains(k.Reasons["node3"], c.says) {
				t.Errorf("the key %s is %s on node3: %s", k.Key.Label, k.Nodes["node3"], k.Reasons["node3"])
			}

			r, err := Ready(s, Wanted{Slot: "ca", Label: "new"}, seen, unsaved, now)
			if sum, tally := Summarize(list), Tally(s, list, now)[0]; err != nil || r.Ready || sum.Everywhere > 0 ||
				sum.Incomplete != 1 || tally.Ready > 0 || tally.On["node3"][c.want] != 1 {
				t.Errorf("waiting gives %+v, %v; the summary is %+v, the tally %+v", r, err, sum, tally)
			}
		})
	}
}
