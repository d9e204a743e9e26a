package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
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

func forgetDestroyedRules(c *commands.ForgetDestroyed) Rules {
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

func openExportRules(c *commands.OpenExport) Rules {
	return personal(ofSlot(c.Slot, c.Keys...), effects{Access: func(s *state.State, m model.Meta) []access.Change {
		return openExportAddedAccess(c, s, m)
	}, alsoNow: func(s *state.State, m model.Meta) []string { return openExportFurtherActs(c, s, m) }})
}

// openExportAddedAccess returns the recipient, for each key. Opening always widens access, even for a recipient who has had the key before.
func openExportAddedAccess(c *commands.OpenExport, _ *state.State, _ model.Meta) (changes []access.Change) {
	grant := model.Export{Slot: c.Slot, Recipient: c.Recipient, Fingerprint: model.RecipientFingerprint(c.Public)}.Grant()
	for _, fp := range c.Keys {
		changes = append(changes, access.Change{Grant: grant, Key: fp})
	}
	return changes
}

// openExportFurtherActs adds the policy on security levels where keys never go to a token without one: nobody has rated the recipient.
func openExportFurtherActs(c *commands.OpenExport, s *state.State, _ model.Meta) []string {
	if state.LeavesLevel(s, c.Slot) > 0 {
		return []string{model.ActSeatLevel}
	}
	return nil
}

// openExportAllowed runs before policies are checked, so that nobody approves a command that would be refused.
func openExportAllowed(c *commands.OpenExport, s *state.State, m model.Meta) error {
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}

	open := state.OpenExports(s, m.Time)
	fingerprint := model.RecipientFingerprint(c.Public)
	for _, e := range open {
		if e.Slot == c.Slot && (e.Fingerprint == fingerprint || e.Recipient == c.Recipient) {
			return model.Refuse("export-open", c.Slot, e.Recipient)
		}
	}
	if len(open) >= model.MaxOpenExports {
		return model.Refuse("exports-full", len(open))
	}

	return model.CheckEach(c.Keys, func(fp string) error {
		return model.Check(state.CheckExportable(s, c.Slot, fp), s.CheckRoomToExport(fp, fingerprint))
	})
}

func closeExportRules(c *commands.CloseExport) Rules     { return scriptable(ofSlot(c.Slot), noEffects) }
func adoptExportedRules(c *commands.AdoptExported) Rules { return report(naming(c.Slot)) }

// CheckOriginAccess refuses an act that takes keys from a slot in which its actor may not work. It also refuses an act that the target
// slot would not allow once it has inherited the guards of the origin.
func CheckOriginAccess(s *state.State, c *commands.BeginAct, m model.Meta) error {
	origins := s.WithIDs(state.OriginsOfAct(c, s))
	for _, origin := range origins {
		if !s.IsCurrent(origin) || origin.Label == c.Slot {
			continue
		}
		if state.Authorize(s, m.Actor, m.Node, c.Permission, origin.Label) != nil || origin.Refuses(m.Actor) != nil {
			return model.Refuse("origin-of-others", m.Actor.Name, origin.Label)
		}
	}

	slot, there := s.Slots[c.Slot]
	if c.Act == model.ActSlotCreate || !there || len(origins) == 0 {
		return nil
	}

	after := *s
	after.Slots = cow.With(s.Slots, c.Slot, s.WithInheritedGuards(slot, origins))
	if after.Slots[c.Slot].Refuses(m.Actor) != nil || CheckUses(&after, c, m.Actor) != nil {
		return model.Refuse("origin-guards", state.JoinClipped(state.SlotLabels(origins)), c.Slot)
	}
	return nil
}

func setPurposeRules(c *commands.SetPurpose) Rules {
	return scriptable(ofSlot(c.Slot, c.Key), effects{Access: func(s *state.State, m model.Meta) []access.Change { return setPurposeAddedAccess(c, s, m) }})
}

// setPurposeAllowed runs before policies are checked, so that nobody approves a command that would be refused.
func setPurposeAllowed(c *commands.SetPurpose, s *state.State, m model.Meta) error {
	slot, err := s.FindSlot(c.Slot)
	if err != nil {
		return err
	}

	var copies []model.Held
	for _, node := range s.HoldersOf(c.Slot, c.Key) {
		copies = append(copies, s.Keys[c.Slot][node].List().Get(c.Key))
	}

	_, ordered := s.Destruction(c.Slot, c.Key)
	switch was := s.KeyKind(c.Slot, c.Key); {
	case len(copies) == 0:
		return model.Refuse("no-key", model.Clip(c.Key), c.Slot)
	case ordered:
		return model.Refuse("being-destroyed", model.Clip(c.Key), c.Slot)
	case !slices.ContainsFunc(copies, func(h model.Held) bool { return h.Label == c.Label }):
		return model.Refuse("purpose-renamed", model.Clip(c.Key), model.Clip(c.Label))
	case was == model.UseEscrow || copies[0].Class != model.PrivateKey:
		return model.Refuse("purpose-fixed", model.Clip(c.Label))
	case was == c.Use:
		return model.Refuse("purpose-same", model.Clip(c.Label), c.Use)
	}

	for _, h := range copies {
		for _, cert := range h.Summaries.Items() {
			if certified := cert.Use(); commands.StricterUse(state.HeldUse(c.Use), certified) != state.HeldUse(c.Use) {
				return model.Refuse("purpose-certified", model.Clip(c.Label), certified)
			}
		}
	}
	return slot.Refuses(m.Actor, model.NewKeyUse(c.Use)) // as for a certificate: see changesKind
}

// setPurposeAddedAccess returns the new purpose as a change of access, and the signing clients that gain the key by it.
func setPurposeAddedAccess(c *commands.SetPurpose, s *state.State, _ model.Meta) []access.Change {
	slot := s.Slots[c.Slot]
	before := s.KeyFacts(slot, c.Key)
	return s.KeyAccessAdded(slot, c.Key, before, state.KeyFacts{Names: before.Names, Kinds: []string{c.Use}, Like: before.Like}, purposeLimit(c.Slot, c.Use))
}

// sealingActs returns a function for effects.alsoNow. Giving a client RightSeal needs the approvals for ActSlotSync, because sealing is a
// part of a slot's synchronization settings.
func sealingActs(name, slot string, rights []string) func(*state.State, model.Meta) []string {
	return func(s *state.State, _ model.Meta) []string {
		if slices.Contains(rights, model.RightSeal) && !s.Clients[name].SealsIn(slot) {
			return []string{model.ActSlotSync}
		}
		return nil
	}
}
