package signing

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestChangeKeepsRetiredRight(t *testing.T) {
	const retired = "non-extractable"
	d := &desk{site: &site{}}
	d.Signing = New(nodetest.HostAt(t, 7), d.site, d.site, nobody{})
	seat := fsm.Seat{Module: "softhsm2", Serial: "1", Mode: fsm.Generated, State: fsm.Active, Receiver: "x"}
	d.apply(t, nodetest.Console, &fsm.PutSeat{Slot: "code", Seat: seat})
	d.add(t, NewClient{Name: "app", Rights: []string{fsm.RightSign, fsm.RightCreate, retired}})

	for _, rights := range [][]string{{fsm.RightSign, fsm.RightCreate}, {fsm.RightSign}, {fsm.RightSign, retired}} {
		if err := d.Change(t.Context(), nodetest.Console, "app", ClientChange{Rights: rights}); err != nil {
			t.Fatal(err)
		}

		c := d.h.State().SigningClients["app"]
		if !c.May(retired) || !c.May(fsm.RightSign) || c.May(fsm.RightCreate) != slices.Contains(rights, fsm.RightCreate) {
			t.Errorf("after choosing %q, the client has %q", rights, c.Rights)
		}
	}
}
