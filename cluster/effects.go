package cluster

import (
	"bytes"
	"slices"
)

// What has the effect of another act answers to the policies on that one, too. Else a policy would only say by which way
// nobody may go. Where members speak an older Protocol it is as before: see policiesOn. around_test.go has the whole table.

const (
	keysRestore     = "keys.restore"
	backupRestore   = "backup.restore"
	slotChangeCode  = "slot.change-code"
	slotRotate      = "slot.rotate"
	custodyPut      = "custody.put"
	custodyRemove   = "custody.remove"
	accountPut      = "account.put"
	accountReset    = "account.reset"
	factorCertified = "factor.certificate"
)

// effects are the acts that cmd of an actor at a node amounts to, besides its own.
func (s *State) effects(cmd Command, actor Actor, node string) []string {
	if s.Protocol() < protocolGuards {
		return nil
	}
	switch c := cmd.(type) {
	case *BeginAct:
		acts := s.effectsOnHSM(c, node)
		if c.Escrow != "" || c.Act == escrowRecover { // a key is wrapped for another token
			acts = append(acts, syncRelease, syncBuild)
		}
		return acts
	case *SetRecoveryCode:
		another := !bytes.Equal(c.Public, s.Backup.Code.Public)
		if another && s.Protocol() >= protocolRestore { // its holder reads the generated codes in the next backup
			return []string{syncRelease, syncBuild, slotSetMode}
		}
		if another || len(c.Lock) > 0 { // all nodes wrap their keys for its holder
			return []string{syncRelease, syncBuild}
		}
	case *ProtectBackups:
		return []string{syncRelease, syncBuild}
	case *AdmitSeat:
		slot := s.Slots[c.Slot]
		return s.admitting(slot, slot.Seats[c.Node])
	case *SetLevel:
		if s.opensLevel(c) {
			return []string{syncRelease, syncBuild}
		}
	case *PutSplit: // tokens that take a shared code take part from then on
		return s.effectsOfSplit(c)
	case *PutApp:
		if s.handsOut(c.App) && !s.onlyNarrows(c.App) { // whoever it runs as has the code
			return []string{slotSetMode}
		}
	case *AddSigningClient: // a certificate is a signature, and the client signs as if it had the code
		return []string{certificateIssue, slotSetMode}
	case *ResumeSigningClient:
		return append(s.effects(&AddSigningClient{}, actor, node), signingAdd)
	case *SetTrust:
		if c.Trust && s.opensWay(c.Trusted, c.Trusting) {
			return []string{syncRelease, syncBuild}
		}
	case *SetRotation:
		if c.Days > 0 { // nodes replace at once what is older
			return []string{slotRotate}
		}
	case *DestroyKey:
		return []string{keyRemoveHere}
	case *DropEscrowed: // it may be the last copy
		return []string{keyDestroy, keyRemoveHere}
	case *SetSync:
		if c.Sync.Deletions > 0 { // from then on keys are destroyed without anybody
			return []string{keyDestroy, keyRemoveHere}
		}
	case *ConfirmDeletions:
		return []string{keyDestroy, keyRemoveHere}
	case *RemoveSeat:
		return s.effectsOfLeaving(c.Slot, c.Node)
	case *RemoveNode:
		if c.Stolen { // it does not wait: what it would take away is gone
			return nil
		}
		acts := []string{}
		for _, label := range sorted(s.Slots) {
			if _, seated := s.Slots[label].Seats[c.Node]; seated {
				acts = append(append(acts, seatRemove), s.effectsOfLeaving(label, c.Node)...)
			}
		}
		return acts
	case *RemoveAccount: // more than disabling it
		return []string{accountPut}
	case *ResetPassword: // whoever sets it can log in, with all that the account may do
		if len(s.Accounts[c.Name].Roles) > 0 {
			return []string{accountPut, factorCertified}
		}
	case *AddCertificate:
		if (actor != Actor{ByAccount, c.Name}) && len(s.Accounts[c.Name].Roles) > 0 {
			return []string{accountPut, accountReset}
		}
	}
	return nil
}

// effectsOnHSM are those of an act on an HSM.
func (s *State) effectsOnHSM(c *BeginAct, node string) []string {
	switch c.Act {
	case slotCreate:
		acts := s.joining(s.Slots[c.Slot], Seat{Node: node, Mode: c.Mode})
		if s.Slots[c.Slot].changesMode(node, c.Mode) {
			acts = append(acts, modeChange()...)
		}
		return acts
	case certificateImport, certificateIssue:
		if s.Protocol() >= ProtocolRecords && c.changesPurpose(s) {
			return slices.Clone(purposeActs)
		}
	case slotSetMode: // the token gets another code
		return []string{slotChangeCode}
	case seatRemove:
		return s.effectsOfLeaving(c.Slot, node)
	case backupRestore, escrowRecover:
		for _, k := range c.Keys.Items() {
			_, gone := s.Keys[c.Slot][node].Gone[k.Fingerprint]
			if _, ordered := s.Destruction(c.Slot, k.Fingerprint); gone || ordered {
				return []string{keysRestore}
			}
		}
	case syncBuild:
		receivers := c.Nodes.Items()
		for _, k := range c.Keys.Items() {
			if slices.ContainsFunc(receivers, func(to string) bool { _, gone := s.Keys[c.Slot][to].Gone[k.Fingerprint]; return gone }) {
				return []string{keysRestore}
			}
		}
	}
	return nil
}

// effectsOfSplit are those of setting custodians.
func (s *State) effectsOfSplit(c *PutSplit) (acts []string) {
	slot := s.Slots[c.Slot]
	if p, _ := slot.Newest(); c.Split.Generation != p.Generation {
		acts = append(acts, slotChangeCode)
	}
	for _, name := range c.Split.Nodes {
		if seat := slot.Seats[name]; seat.Waits {
			acts = append(append(acts, seatAdmit), s.joining(slot, seat)...)
		}
	}
	return acts
}

// effectsOfLeaving are those of taking a slot off a node: its keys are out of reach there, and nobody can rebuild a code that
// custodians have shared.
func (s *State) effectsOfLeaving(slot, node string) (acts []string) {
	if len(s.Keys[slot][node].Keys) > 0 {
		acts = append(acts, keyRemoveHere, keyDestroy)
	}
	if seat := s.Slots[slot].Seats[node]; seat.Mode == Shared || seat.Next > 0 {
		acts = append(acts, custodyRemove)
	}
	return acts
}

// opensWay reports whether keys go from one node to another automatically once that one trusts it.
func (s *State) opensWay(from, to string) bool {
	if s.Trusts(to, from) {
		return false
	}
	for _, slot := range s.Slots {
		_, one := slot.Seats[from]
		_, other := slot.Seats[to]
		if one && other && slot.Sync.Mode == Automatic && slot.Takes(from) && slot.Takes(to) {
			return true
		}
	}
	return false
}

// onlyNarrows reports whether an application gets the same codes in the same way as before, or fewer.
func (s *State) onlyNarrows(a App) bool {
	old := s.Apps[a.Name]
	if !a.Delivery.Manual {
		old.Delivery.Manual = false
	}
	return slices.Equal(a.Slots, old.Slots) && slices.Equal(a.Nodes, old.Nodes) && a.Restart == old.Restart && a.Delivery.filled() == old.Delivery.filled()
}
