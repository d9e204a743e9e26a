package inventory

import (
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestUpgradeIdentifiesMLDSA has three keys with the same names that an older program has listed. One of them is deleted.
func TestUpgradeIdentifiesMLDSA(t *testing.T) {
	var before, after hsm.Objects
	for twin, typ := range pubkey.MLDSATypes() {
		k := hsm.Key{
			Ref:         hsm.Ref{Handle: uint(twin)},
			Class:       hsm.PrivateKey,
			Type:        hsm.NumberedMLDSA,
			ID:          []byte{1},
			Label:       "ca",
			Extractable: true,
			Twin:        twin,
			Unverified:  hsm.UnverifiedReason{Code: hsm.UnverifiedTwins},
		}
		before.Keys = append(before.Keys, k)
		public, err := os.ReadFile("../../../testdata/mldsa/" + typ + ".pub")
		if err != nil {
			t.Fatal(err)
		}
		k.Type = typ
		k.Public = public
		k.Twin = 0
		k.Unverified = hsm.UnverifiedReason{}
		after.Keys = append(after.Keys, k)
	}

	after.Keys = after.Keys[:2]
	known := keyforms.Held(before)
	former := formerFingerprints(keyforms.Formerly(after))

	h := nodetest.Host(t)
	apply := func(caller callers.Caller, c commands.Command) {
		t.Helper()
		if _, err := h.Cluster.Apply(t.Context(), c, caller); err != nil {
			t.Fatal(err)
		}
	}

	apply(nodetest.Console, &commands.PutSeat{Slot: "ca", Seat: model.Seat{Module: "hsm", Serial: "1", Mode: model.Generated, State: model.Active, Receiver: "x"}})
	apply(h.Self(), &commands.ReportKeys{Slot: "ca", Put: slices.Collect(maps.Values(known)), Complete: true})
	held := keyforms.Held(after)
	reports, _ := h.State().Report("ca", h.Name(), maps.Values(held), slices.Collect(maps.Keys(known)), 0)
	former.markIdentified(reports)
	apply(h.Self(), reports[0])
	inv := h.State().Keys["ca"][h.Name()]
	if _, deleted := inv.Gone[keyforms.Nameprint(before.Keys[2])]; !deleted || len(inv.Gone) != 1 || inv.List().Len() != 2 {
		t.Errorf("%d keys are listed, and %d count as removed", inv.List().Len(), len(inv.Gone))
	}

	fp := keyforms.Fingerprint(after.Keys[0])
	apply(h.Self(), &commands.ReportKeys{Slot: "ca", Remove: []string{fp}, Identified: []string{fp}})
	if _, deleted := h.State().Keys["ca"][h.Name()].Gone[fp]; !deleted {
		t.Error("a node can hide the removal of an identified key")
	}
}
