package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func recordPackageRules(c *commands.RecordPackage) Rules {
	e := effects{Uses: model.UsesOfKey, kinds: forCommand(c, recordPackageKinds)}
	return scriptable(ofSlot(c.Package.Slot, c.Package.Keys...).on(c.Package.Receivers...), e)
}

func recordPackageKinds(c *commands.RecordPackage, s *state.State) []string {
	p, recorded := c.Package, *s
	if p.Backup != nil {
		if s.ExpectsAll(p.Slot, p.Keys) {
			return nil
		}
		recorded.Packages = cow.With(s.Packages, p.ID, p) // it says what its keys are for
	}
	return recorded.KindsOf(p.Slot, p.Keys)
}

func recordReceiptRules() Rules { return scriptable(noScope, noEffects) }

func bringReceiptRules(c *commands.BringReceipt) Rules {
	return scriptable(ofSlot(c.Slot).on(c.Receipt.Node), noEffects).notByNodes(model.Refuse("receipt-by-node")) // nodes do not speak for one another
}

func setSyncRules(c *commands.SetSync) Rules {
	e := noEffects
	if c.Sync.Deletions > 0 { // keys are then destroyed automatically
		e.also = destroyActs
	}
	return scriptable(ofSlot(c.Slot).on(c.Sync.Nodes...), e)
}

func releaseKeysRules(c *commands.ReleaseKeys) Rules {
	e := effects{Is: state.WrapActs, sends: true, Uses: model.UsesOfKey} // a node creates the package at once
	return scriptable(ofSlot(c.Slot, c.Keys...).on(c.Nodes...), e).notByNodes(model.Refuse("release-by-node"))
}

func restoreKeysRules(c *commands.RestoreKeys) Rules {
	e := effects{Is: []string{model.ActKeysRestore, model.ActSyncRelease, model.ActSyncBuild}, sends: true, Uses: model.UsesOfKey}
	return scriptable(ofSlot(c.Slot, c.Keys...).on(c.Node), e).notByNodes(model.Refuse("restore-by-node"))
}

func refusePackageRules() Rules { return report(noScope) }
