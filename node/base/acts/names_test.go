package acts_test

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// After a crash, the token may have a key with the reserved name. Only a report shows that.
func TestNameStaysReservedAfterCrash(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	create := acts.Act{Permission: model.MayManageKeys, Name: "key.create", Object: "slot/CA", Kinds: []string{model.UseCA}, Reserves: []string{"name"}}
	seat := &commands.PutSeat{Slot: "CA", Seat: model.Seat{Node: "node1", Module: "softhsm", Serial: "1", Mode: model.Manual, State: model.Active}}
	for _, cmd := range []commands.Command{seat, create.Begin("crashed")} {
		if _, err := h.Cluster.Apply(t.Context(), cmd, nodetest.Console); err != nil {
			t.Fatal(err)
		}
	}

	isReserved := func() bool {
		if err := h.Acts.FlushOnce(t.Context()); err != nil {
			t.Fatal(err)
		}
		return h.State().Claimed("CA", create.Reserves, h.Now())
	}

	if !isReserved() {
		t.Error("the name is free before the token was reported")
	}
	h.Acts.Reported("CA")
	if isReserved() {
		t.Error("the name is still reserved after the report")
	}
}

func TestNameStaysReservedAfterFailedReport(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	seat := &commands.PutSeat{Slot: "CA", Seat: model.Seat{Node: "node1", Module: "softhsm", Serial: "1", Mode: model.Manual, State: model.Active}}
	if _, err := h.Cluster.Apply(t.Context(), seat, nodetest.Console); err != nil {
		t.Fatal(err)
	}

	h.Acts.Reported("CA")
	create := acts.Act{Caller: nodetest.Console, Permission: model.MayManageKeys, Name: "key.create", Object: "slot/CA", Kinds: []string{model.UseCA},
		Reserves: []string{"name"}}
	err := h.Acts.Do(t.Context(), create, func() error {
		h.Acts.ReportFailed("CA")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	for _, reserved := range []bool{true, false} {
		if err := h.Acts.FlushOnce(t.Context()); err != nil || h.State().Claimed("CA", create.Reserves, h.Now()) != reserved {
			t.Errorf("the name must be reserved: %t; %v", reserved, err)
		}
		h.Acts.Reported("CA")
	}
}
