package signing

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestChangeKeepsRetiredRight(t *testing.T) {
	const retired = "non-extractable"
	d := &desk{site: &site{}}
	d.Signing = New(nodetest.HostAt(t, 7), d.site, d.site, nobody{})
	seat := model.Seat{Module: "softhsm2", Serial: "1", Mode: model.Generated, State: model.Active, Receiver: "x"}
	d.apply(t, nodetest.Console, &commands.PutSeat{Slot: "code", Seat: seat})
	d.add(t, NewClient{Name: "app", Rights: []string{model.RightSign, model.RightCreate, retired}})

	for _, rights := range [][]string{{model.RightSign, model.RightCreate}, {model.RightSign}, {model.RightSign, retired}} {
		if err := d.Change(t.Context(), nodetest.Console, "app", ClientChange{Rights: rights}); err != nil {
			t.Fatal(err)
		}

		c := d.h.State().Clients["app"]
		if !c.May(retired) || !c.May(model.RightSign) || c.May(model.RightCreate) != slices.Contains(rights, model.RightCreate) {
			t.Errorf("after choosing %q, the client has %q", rights, c.Rights)
		}
	}
}
