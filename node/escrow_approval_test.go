package node

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/escrow"
)

// Anyone who has the code of the token with a master escrow key can open the keys in escrow.
func TestMasterWherePeopleHaveTheCode(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	d := newDesk(t, members[0])
	newSlot(t, members, "vault", model.Manual)
	allowEscrow(t, d.m, "vault")
	d.policy("slot.set-mode")
	create := func() error {
		_, err := d.m.Escrow.CreateMaster(t.Context(), callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "vera"}),
			escrow.NewMaster{Slot: "vault", Label: "escrow-2026"})
		return err
	}

	d.approve(create())
	d.must(create())
	if d.m.State().Escrow.ActiveMaster() == "" {
		t.Error("there is no master escrow key after the approval")
	}
}
