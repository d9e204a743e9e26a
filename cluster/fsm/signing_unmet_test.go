package fsm

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestUnmetInProtocol7(t *testing.T) {
	base := withOlderNode(clientsBase(t), "node2", 7)
	key := testHeld("new")
	key.Extractable = true
	unmet := func(fp string) step {
		return step{"node1", daemon1, &commands.ReportUnmet{Act: "act-9", Slot: "payments", Key: fp, Attributes: []string{model.NotExtractable, "CKA_ID"}}}
	}

	grant := func(s *state.State, rights ...string) step {
		c := s.Clients["app"]
		return step{"node1", anna, &commands.ChangeClient{Name: c.Name, Slot: c.Slot, Uses: c.Uses, Until: c.Until, PerMinute: 1,
			Replaces: c.Version, Rights: rights}}
	}

	s := play(t, base, step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightCreate)}}, enrolls("app"),
		step{"node1", model.Actor{Kind: model.ByClient, Name: "app"},
			&commands.BeginAct{ID: "act-9", Act: commands.ActKeyCreate, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys,
				Kinds: model.ListOf(model.UseOther)}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{key}}}, unmet("new"))
	wantReason(t, "an older key", s, unmet("key-1"), "no-action")
	wantReason(t, "an unknown key", s, unmet("other"), "no-action")

	policy := step{"node1", anna, &commands.SetPolicy{Act: model.ActSlotSync, Needs: 1, Role: model.Auditor}}
	wantReason(t, "granting", play(t, s, policy), grant(s, model.RightSeal), "needs-approval")
	wantReason(t, "adding", play(t, base, policy), step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightSeal)}}, "needs-approval")
	sealing := play(t, s, grant(s, model.RightCreate, model.RightSeal))
	wantReason(t, "keeping", play(t, sealing, policy), grant(sealing, model.RightSeal), "")
	if s.SealRequested("payments", "new") || !sealing.SealRequested("payments", "new") {
		t.Error("the right does not decide")
	}

	wantCode(t, sealing.CheckFreeze("payments", "new", epoch), model.Conflict)
	frozen := play(t, s, step{"node1", anna, keysAct("freeze", model.ActKeyFreeze)},
		step{"node1", daemon1, &commands.FreezeKey{Act: "freeze", Slot: "payments", Nodes: []string{"node1"}, Key: "new"}}, grant(s, model.RightSeal))
	if frozen.SealRequested("payments", "new") {
		t.Error("an unmodifiable key is to be sealed")
	}

	key.Extractable = false
	sealed := play(t, sealing, step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{key}}})
	was := sealing.UnmetOf("payments", "new")
	is := sealed.UnmetOf("payments", "new")
	if len(was.Attributes) != 2 || !slices.Equal(is.Attributes, []string{"CKA_ID"}) {
		t.Errorf("before sealing: %v; after it: %v", was, is)
	}
}
