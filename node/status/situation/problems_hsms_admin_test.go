package situation

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node"
)

// Each cause of a closed admin token is named, and a harmless remedy comes before the removal of the node.
func TestAdminTokenCauses(t *testing.T) {
	for _, c := range []struct {
		v             Situation
		cause, remedy string
	}{
		{Situation{AdminRefused: hsm.WrongCode}, "rejects the authentication code", "keyferry hsm admin-code"},
		{Situation{AdminTrouble: fmt.Errorf("admin token: %w", hsm.NoToken)}, "does not show the admin token", "is connected"},
		{Situation{AdminTrouble: node.ErrOtherIdentity}, "identity key", "restore that"},
	} {
		c.v.Node = "node2"
		list := c.v.tokenProblems()
		if len(list) != 1 {
			t.Fatalf("%s: %+v", c.cause, list)
		}
		if first, _, last := strings.Cut(list[0].Remedy, "from the cluster"); !strings.Contains(list[0].Text, c.cause) ||
			!strings.Contains(first, c.remedy) || !last {
			t.Errorf("%s %s", list[0].Text, list[0].Remedy)
		}
	}
}

// No code opens a token that is not there.
func TestClosedSlotWithoutToken(t *testing.T) {
	v := &Situation{Node: "node1", State: new(state.State)}
	seat := model.Seat{Node: "node2", Mode: model.Manual, State: model.Down, Reason: "any words"}
	seat.NoToken = true
	if p := v.closedProblem([]slotSeat{{"ca", seat}}); !strings.HasPrefix(p.Remedy, "The HSM of node2 did not show") {
		t.Error(p.Remedy)
	}

	p := v.closedProblem([]slotSeat{{"Web TLS", seat}})
	if !strings.Contains(p.Text, "waiting for its HSM and") || !strings.Contains(p.Remedy, "slots activate 'Web TLS' --node all") {
		t.Error(p.Text, p.Remedy)
	}
}
