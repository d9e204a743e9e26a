package slotpages

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestNoTimeToJoinIsNamedForNodesThatJoinAtOnce(t *testing.T) {
	slot := model.Slot{Label: "ca", Domain: model.Domain{ID: strings.Repeat("ab", 16), Node: "node1", Created: time.Now()}}
	slot.Seats = map[string]model.Seat{"node1": {Domain: slot.Domain.ID}}
	s := &state.State{Slots: map[string]model.Slot{"ca": slot}, Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}}}

	for selected, named := range map[string]bool{"": true, "node1 node2": false, "node1 node2 node3": false} {
		note := domainNote(s, "ca", "node1", strings.Fields(selected))
		if !strings.Contains(note, "key domain") || strings.Contains(note, "needs the recovery code") != named {
			t.Errorf("with %q selected: %s", selected, note)
		}
	}
}
