package fsm

import (
	"cmp"
	"slices"
)

// An act, such as creating a key, runs outside the state machine, and the one command BeginAct starts every kind of act. So acts cannot
// declare their rules as other commands do. This file declares them by the name of the act.

// actEffects has the effects of acts that do not depend on their fields. TestActsAreDeclared fails for an undeclared act.
var actEffects = map[string]effects{
	keyCreate:          {right: RightCreate, uses: func(kind string) []string { return []string{newKey + kind} }},
	keyImport:          {uses: func(kind string) []string { return []string{kind} }},
	keyFreeze:          {right: RightRename},
	keyRename:          {right: RightRename},
	keyDescribe:        {right: RightRename},
	keyRestrict:        {is: destroyActs, right: RightDelete},     // no client can give a usage back
	keyRemoveHere:      {is: []string{keyRemoveHere, keyDestroy}}, // repeated on each node, it destroys the key
	certificateChange:  {right: RightCertificates},
	certificateImport:  {right: RightCertificates, uses: UsesOfKey},
	certificateIssue:   {uses: UsesOfKey},
	certificateRequest: {uses: UsesOfKey},
	ActSignCRL:         {is: crlActs, uses: UsesOfKey},
	ActImportCRL:       {is: crlActs},
	ActExport:          {uses: UsesOfKey},
	syncBuild:          {uses: UsesOfKey},
	syncImport:         {uses: UsesOfKey},
	backupRestore:      {uses: UsesOfKey},
	slotSetMode:        {also: []string{slotChangeCode}}, // the token gets another code
}

func (c *BeginAct) rules() rules {
	r := scriptable(scope{slot: c.Slot, slots: []string{c.Signer}, nodes: c.Nodes.Items()}, actEffects[c.Act])
	for _, k := range c.Keys.Items() {
		r.keys = append(r.keys, k.Fingerprint)
	}

	r.may = c.Permission
	r.sends = true
	r.alsoNow = c.furtherActs
	r.access = c.intendedAccess
	r.kinds = c.kinds
	r.loss = c.lossRules(r.keys)
	if c.Act == seatRemove {
		r.removes = seats{slot: c.Slot}
	}
	return r
}

// furtherActs returns the other acts whose policies apply to this act in the current State.
func (c *BeginAct) furtherActs(s *State, m Meta) (acts []string) {
	if c.Act == slotCreate && s.Slots[c.Slot].changesMode(m.Node, c.Mode) {
		acts = modeChangeActs()
	}
	if slices.ContainsFunc(c.Keys.Items(), c.undoesRemoval(s, m.Node)) {
		acts = []string{keysRestore}
	}
	acts = append(acts, s.domainEffects(c)...)
	if c.Escrow != "" || c.Act == escrowRecover || s.restoresElsewhere(c, m.Node) { // a key is wrapped for another token
		acts = append(acts, wrapActs...)
	}
	return acts
}

// undoesRemoval returns a test for the keys that the act brings back to a node from which they were removed, or despite a destruction order.
func (c *BeginAct) undoesRemoval(s *State, node string) func(ActKey) bool {
	receivers := c.Nodes.Items()
	return func(k ActKey) bool {
		goneOn := func(node string) bool { _, gone := s.Keys[c.Slot][node].Gone[k.Fingerprint]; return gone }
		if c.Act != backupRestore && c.Act != escrowRecover {
			return c.Act == syncBuild && slices.ContainsFunc(receivers, goneOn)
		}
		_, ordered := s.Destruction(c.Slot, k.Fingerprint)
		if _, vanished := s.Vanished[destructionName(c.Slot, k.Fingerprint)]; vanished { // it returns to all nodes
			from, _ := s.lastGone(c.Slot, k.Fingerprint)
			return ordered || from != ""
		}
		return ordered || goneOn(node)
	}
}

// kinds returns the kinds of keys (KeyKinds) that the slot's uses must allow for an act. An act that names no kind may affect all of them.
// There is nothing to check for a package from a backup, or for restoring keys that the slot is expected to have.
func (c *BeginAct) kinds(s *State) []string {
	switch p := s.Packages[c.Package]; {
	case c.Act == syncImport && p.Backup != nil && p.Slot == c.Slot: // the package was checked when it was recorded
		return nil
	case c.Act == backupRestore && s.expectsAll(c.Slot, c.rules().keys):
		return nil
	}
	return cmp.Or(c.Kinds, ListOf(KeyKinds()...)).Items()
}

// restoresElsewhere reports whether an act copies keys from a backup to a token that never had them. The first copy of a key after a
// restore of the cluster does not count, because the key has no other way back.
func (s *State) restoresElsewhere(c *BeginAct, node string) bool {
	if s.replays(accessByList) {
		return false
	}
	if c.Act != backupRestore {
		return false
	}
	lost := s.lostBy(s.Slots[c.Slot])
	here := s.Keys[c.Slot][node]
	return slices.ContainsFunc(c.Keys.Items(), func(k ActKey) bool {
		has := here.List().Has(k.Fingerprint)
		_, had := here.Gone[k.Fingerprint]
		_, missed := lost[k.Fingerprint]
		// The token never had the key. Either the key was not lost with the cluster, or it has come back to some node already.
		return !has && !had && (!missed || s.knowsKey(c.Slot, k.Fingerprint))
	})
}
