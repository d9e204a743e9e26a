package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func reportDataRules(c *commands.ReportData) Rules { return report(naming(c.Slot)) }

func destroyKeyRules(c *commands.DestroyKey) Rules {
	return scriptable(ofSlot(c.Slot, c.Key), effects{also: destroyActs, right: model.RightDelete})
}

// destroyKeyAllowed keeps nodes from ordering it, and people from destroying what keys in escrow need.
func destroyKeyAllowed(c *commands.DestroyKey, s *state.State, m model.Meta) error {
	if m.Actor.Kind == model.ByNode {
		return model.Refuse("destroy-by-node")
	}
	return model.Check(s.CheckMasterUnused(c.Key), s.CheckListed(c.Slot, c.Key), s.Destroyable(c.Slot, c.Key))
}

func reportDestroyedRules(c *commands.ReportDestroyed) Rules { return report(naming(c.Slot, c.Key)) }

func withdrawDestructionRules(c *commands.WithdrawDestruction) Rules {
	return scriptable(ofSlot(c.Slot, c.Key), effects{also: []string{model.ActKeysRestore}}).notByNodes(model.Refuse("keep-by-node"))
}

func forgetDestroyedRules() Rules {
	slots := func(s *state.State) (list []string) {
		for _, d := range s.Destroyed {
			list = append(list, d.Slot)
		}
		return list
	}
	return scriptable(noScope, effects{also: []string{model.ActKeysRestore}, AlsoIn: slots}) // the keys can come back without a confirmation
}

func reportKeysRules(c *commands.ReportKeys) Rules { return report(naming(c.Slot)) }
func acceptKeyRules(c *commands.AcceptKey) Rules   { return scriptable(ofSlot(c.Slot, c.Key), noEffects) }
func reportKeyAgainRules(c *commands.ReportKeyAgain) Rules {
	return scriptable(ofSlot(c.Slot, c.Key), noEffects)
}
func keepCertificateRules(c *commands.KeepCertificate) Rules {
	return report(naming(c.Record.Slot, c.Record.Key))
}

func confirmLossRules(c *commands.ConfirmLoss) Rules {
	return personal(ofSlot(c.Slot, c.Keys...), effects{also: destroyActs}).notByNodes(model.Refuse("deletion-by-node"))
}

// confirmLossAllowed refuses API tokens. It also refuses to give up a master escrow key that copies in escrow still need.
func confirmLossAllowed(c *commands.ConfirmLoss, s *state.State, m model.Meta) error {
	if c.Certificates {
		return m.Actor.InPerson()
	}
	return model.Check(model.CheckEach(c.Keys, s.CheckMasterUnused), m.Actor.InPerson())
}

func followDeletionRules(c *commands.FollowDeletion) Rules { return report(naming(c.Slot, c.Key)) }

func keepKeysRules(c *commands.KeepKeys) Rules {
	return scriptable(ofSlot(c.Slot, c.Keys...), noEffects).notByNodes(model.Refuse("keep-by-node"))
}

func confirmDeletionsRules(c *commands.ConfirmDeletions) Rules {
	return scriptable(ofSlot(c.Slot, c.Keys...), effects{also: destroyActs}).notByNodes(model.Refuse("deletion-by-node"))
}
