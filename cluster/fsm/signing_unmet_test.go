package fsm

import (
	"slices"
	"testing"
)

func TestUnmetInProtocol7(t *testing.T) {
	base := withOlderNode(clientsBase(t), "node2", 7)
	key := testHeld("new")
	key.Extractable = true
	unmet := func(fp string) step {
		return step{"node1", daemon1, &ReportUnmet{Act: "act-9", Slot: "payments", Key: fp, Attributes: []string{NotExtractable, "CKA_ID"}}}
	}

	grant := func(s *State, rights ...string) step {
		c := s.SigningClients["app"]
		return step{"node1", anna, &ChangeSigningClient{Name: c.Name, Slot: c.Slot, Uses: c.Uses, Until: c.Until, PerMinute: 1, Replaces: c.Version, Rights: rights}}
	}

	s := play(t, base, step{"node1", anna, &AddSigningClient{Client: pkcs11Client("app", RightCreate)}}, enrolls("app"),
		step{"node1", Actor{Kind: ByClient, Name: "app"},
			&BeginAct{ID: "act-9", Act: keyCreate, Object: "slot/payments", Slot: "payments", Permission: MayManageKeys, Kinds: ListOf(UseOther)}},
		step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{key}}}, unmet("new"))
	wantReason(t, "an older key", s, unmet("key-1"), "no-action")
	wantReason(t, "an unknown key", s, unmet("other"), "no-action")

	policy := step{"node1", anna, &SetPolicy{Act: slotSync, Needs: 1, Role: Auditor}}
	wantReason(t, "granting", play(t, s, policy), grant(s, rightSeal), "needs-approval")
	wantReason(t, "adding", play(t, base, policy), step{"node1", anna, &AddSigningClient{Client: pkcs11Client("app", rightSeal)}}, "needs-approval")
	sealing := play(t, s, grant(s, RightCreate, rightSeal))
	wantReason(t, "keeping", play(t, sealing, policy), grant(sealing, rightSeal), "")
	if s.sealRequested("payments", "new") || !sealing.sealRequested("payments", "new") {
		t.Error("the right does not decide")
	}

	wantCode(t, sealing.CheckFreeze("payments", "new", epoch), Conflict)
	frozen := play(t, s, step{"node1", anna, keysAct("freeze", keyFreeze)},
		step{"node1", daemon1, &FreezeKey{"freeze", "payments", []string{"node1"}, "new"}}, grant(s, rightSeal))
	if frozen.sealRequested("payments", "new") {
		t.Error("an unmodifiable key is to be sealed")
	}

	key.Extractable = false
	sealed := play(t, sealing, step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{key}}})
	was := sealing.UnmetOf("payments", "new")
	is := sealed.UnmetOf("payments", "new")
	if len(was.Attributes) != 2 || !slices.Equal(is.Attributes, []string{"CKA_ID"}) {
		t.Errorf("before sealing: %v; after it: %v", was, is)
	}
}
