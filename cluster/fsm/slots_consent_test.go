package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func joinsInSoftware() []step {
	return []step{
		{"node3", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("300")}},
		{"node3", model.Actor{Kind: model.ByNode, Name: "node3"}, &commands.ReportSeat{Slot: "rootca", State: model.Active, Software: true}},
	}
}

func ratesSoftware(level int) step {
	return step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node3", Serial: "300", Level: level}}
}

func TestKeysGoToSoftwareOnlyWithConsent(t *testing.T) {
	joined := play(t, guardedSlot(t, model.Generated), joinsInSoftware()...)
	allowed := play(t, joined, ratesSoftware(model.LevelSoftware))

	restored := rootPackage(false)
	restored.Backup = &model.FromBackup{ID: "backup-1", Node: "node1", Made: epoch}
	ways := map[string]step{
		"automatically": {"node1", daemon1, &commands.RecordPackage{Package: rootPackage(true)}},
		"by hand":       {"node1", anna, &commands.RecordPackage{Package: rootPackage(false)}},
		"from a backup": {"node3", anna, &commands.RecordPackage{Package: restored}},
	}

	for way, st := range ways {
		wantReason(t, way+", without consent", joined, st, "level-no-consent")
		wantReason(t, way+", with consent", allowed, st, "")
		wantReason(t, way+", after its withdrawal", play(t, allowed, ratesSoftware(0)), st, "level-no-consent")
	}

	if joined.Slots["rootca"].Lowers("node3", "node1") {
		t.Error("keys do not go from software to the HSM")
	}
}

func TestUpgradeAssumesConsentInMixedSlots(t *testing.T) {
	before := play(t, withOlderNode(guardedSlot(t, model.Generated), "node2", 7), joinsInSoftware()...)
	if before.Slots["rootca"].Lowers("node1", "node3") {
		t.Error("the consent is needed before the upgrade is complete")
	}

	after := withOlderNode(before, "node2", model.ProtocolConsent)
	after.AssumeConsents(before)
	if slot := after.Slots["rootca"]; slot.Seats["node3"].Consent != model.ConsentAssumed || slot.Lowers("node1", "node3") {
		t.Errorf("after the upgrade: %+v", slot.Seats["node3"])
	}
}

// Such a token has recorded level 1 in its earlier backups, also for the keys of the HSM.
func TestEarlierBackupOfAMixedSlotNeedsConsent(t *testing.T) {
	for consent, refused := range map[model.Consent]bool{model.ConsentAssumed: true, model.ConsentMissing: false} {
		s := &state.State{Slots: map[string]model.Slot{"rootca": {Seats: map[string]model.Seat{
			"node1": {Level: model.LevelSoftware, Consent: consent},
			"node2": {Level: model.LevelSoftware, Consent: model.ConsentMissing},
		}}}}
		if err := s.CheckRestore("rootca", "node1", model.LevelSoftware, "node2"); (err != nil) != refused {
			t.Errorf("from a token whose consent is %s: %v", consent, err)
		}
	}
}
