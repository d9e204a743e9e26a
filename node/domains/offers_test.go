package domains

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// beginCeremony records that the cluster has authorized a ceremony on a node.
func (w *world) beginCeremony(node string) {
	act := model.Act{ID: node, Node: node, Act: "domain.join", Object: "slot/" + slot, Domain: true}
	w.edit(func(s *state.State) { s.Acts = statetest.Set(s.Acts, act.ID, act) })
}

func TestWhoIsRefusedTheKeyOfANewDomain(t *testing.T) {
	const unauthorized, gone = "has not authorized its ceremony", "no longer has the new key for it"
	for _, c := range []struct {
		name    string
		asks    string
		prepare func(*world)
		want    string
	}{
		{"it holds no ceremony", "node2", func(w *world) { w.edit(func(s *state.State) { s.Acts = nil }) }, unauthorized},
		{"its token waits for admission", "node2", func(w *world) { w.editSeat("node2", func(s *model.Seat) { s.Waits = true }) }, unauthorized},
		{"it has no token", "node2", func(w *world) { w.editSlot(func(s *model.Slot) { s.Seats = statetest.Without(s.Seats, "node2") }) }, unauthorized},
		{"it was no member when the domain was created", "node3", func(*world) {}, gone},
		{"the slot has another domain by now", "node2", func(w *world) { w.recordDomain(domainB, firstCode) }, gone},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 3)
			w.recordDomain(domainA, "")
			w.nodes["node1"].offers[slot] = &offer{domain: domainA, nodes: []string{"node2"}}
			w.beginCeremony(c.asks)
			c.prepare(w)

			_, err := w.nodes["node1"].Give(t.Context(), c.asks, TakeRequest{Slot: slot})
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestNodeAsksForTheKeyOfADomainOnce(t *testing.T) {
	w := newWorld(t, 2)
	w.recordDomain(domainA, "")
	n := w.nodes["node2"]
	if !n.mayTake(w.domain()) {
		t.Fatal("the node would not ask for the key")
	}

	_, err := n.take(t.Context(), w.current().Slots[slot], nil)
	checkRefusal(t, err, "try again with the recovery code")
	if n.mayTake(w.domain()) {
		t.Error("the node would ask again")
	}
}
