package rules

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// An act, such as creating a key, runs outside the state machine, and the one command BeginAct starts every kind of act. So acts cannot
// declare their rules as other commands do. This file declares them by the name of the act.

// ActEffects has the effects of acts that do not depend on their fields. TestActsAreDeclared fails for an undeclared act.
var ActEffects = map[string]effects{
	commands.ActKeyCreate:          {right: model.RightCreate, Uses: func(kind string) []string { return []string{model.NewKeyPrefix + kind} }},
	commands.ActKeyImport:          {Uses: func(kind string) []string { return []string{kind} }},
	model.ActKeyFreeze:             {right: model.RightRename},
	commands.ActKeyRename:          {right: model.RightRename},
	model.ActKeyDescribe:           {right: model.RightRename},
	model.ActKeyRestrict:           {Is: destroyActs, right: model.RightDelete},                 // no client can give a usage back
	model.ActKeyRemoveHere:         {Is: []string{model.ActKeyRemoveHere, model.ActKeyDestroy}}, // repeated on each node, it destroys the key
	model.ActCertificateChange:     {right: model.RightCertificates},
	commands.ActCertificateImport:  {right: model.RightCertificates, Uses: model.UsesOfKey},
	model.ActCertificateIssue:      {Uses: model.UsesOfKey},
	commands.ActCertificateRequest: {Uses: model.UsesOfKey},
	model.ActSignCRL:               {Is: crlActs, Uses: model.UsesOfKey},
	model.ActImportCRL:             {Is: crlActs},
	model.ActExport:                {Uses: model.UsesOfKey},
	model.ActSyncBuild:             {Uses: model.UsesOfKey},
	commands.ActSyncImport:         {Uses: model.UsesOfKey},
	model.ActBackupRestore:         {Uses: model.UsesOfKey},
	model.ActSlotSetMode:           {also: []string{model.ActSlotChangeCode}}, // the token gets another code
}

func beginActRules(c *commands.BeginAct) Rules {
	r := scriptable(scope{Slot: c.Slot, Slots: []string{c.Signer}, Nodes: c.Nodes.Items()}, ActEffects[c.Act])
	for _, k := range c.Keys.Items() {
		r.Keys = append(r.Keys, k.Fingerprint)
	}

	r.may = c.Permission
	r.sends = true
	r.alsoNow = func(s *state.State, m model.Meta) []string { return furtherActsOfAct(c, s, m) }
	r.kinds = forCommand(c, keyKindsOfAct)
	r.Loss = lossRulesOfAct(c, r.Keys)
	if c.Act == model.ActSeatRemove {
		r.Removes = seats{slot: c.Slot}
	}
	return r
}

// furtherActsOfAct returns the other acts whose policies apply to this act in the current State.
func furtherActsOfAct(c *commands.BeginAct, s *state.State, m model.Meta) (acts []string) {
	if c.Act == model.ActSlotCreate && s.Slots[c.Slot].ChangesMode(m.Node, c.Mode) {
		acts = model.ModeChangeActs()
	}
	if slices.ContainsFunc(c.Keys.Items(), undoesRemoval(c, s, m.Node)) {
		acts = []string{model.ActKeysRestore}
	}
	acts = append(acts, s.DomainEffects(c)...)
	if c.Escrow != "" || c.Act == model.ActEscrowRecover || s.RestoresElsewhere(c, m.Node) { // a key is wrapped for another token
		acts = append(acts, state.WrapActs...)
	}
	return acts
}

// undoesRemoval returns a test for the keys that the act brings back to a node from which they were removed, or despite a destruction order.
func undoesRemoval(c *commands.BeginAct, s *state.State, node string) func(model.ActKey) bool {
	receivers := c.Nodes.Items()
	return func(k model.ActKey) bool {
		goneOn := func(node string) bool { _, gone := s.Keys[c.Slot][node].Gone[k.Fingerprint]; return gone }
		if c.Act != model.ActBackupRestore && c.Act != model.ActEscrowRecover {
			return c.Act == model.ActSyncBuild && slices.ContainsFunc(receivers, goneOn)
		}
		_, ordered := s.Destruction(c.Slot, k.Fingerprint)
		if _, vanished := s.Vanished[model.DestructionName(c.Slot, k.Fingerprint)]; vanished { // it returns to all nodes
			from, _ := s.LastGone(c.Slot, k.Fingerprint)
			return ordered || from != ""
		}
		return ordered || goneOn(node)
	}
}

// keyKindsOfAct returns the kinds of keys (KeyKinds) that the slot's uses must allow for an act. An act that names no kind may affect all
// of them. There is nothing to check for a package from a backup, or for restoring keys that the slot is expected to have.
func keyKindsOfAct(c *commands.BeginAct, s *state.State) []string {
	switch p := s.Packages[c.Package]; {
	case c.Act == commands.ActSyncImport && p.Backup != nil && p.Slot == c.Slot: // the package was checked when it was recorded
		return nil
	case c.Act == model.ActBackupRestore && s.ExpectsAll(c.Slot, beginActRules(c).Keys):
		return nil
	}
	return cmp.Or(c.Kinds, model.ListOf(model.KeyKinds()...)).Items()
}

// CheckOriginAccess refuses an act that takes keys from a slot in which its actor may not work. It also refuses an act that the target
// slot would not allow once it has inherited the guards of the origin.
func CheckOriginAccess(s *state.State, c *commands.BeginAct, m model.Meta) error {
	origins := s.SlotsWithIDs(state.OriginsOfAct(c, s))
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
