package state

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Escrow keeps wrapped copies of keys in the State. This file decides which keys may be put into escrow, and checks their recovery.
// escrow_copy.go says whether a copy is verified.

// CheckMasterUnused refuses to destroy a master escrow key while keys in escrow are wrapped for it.
func (s *State) CheckMasterUnused(fingerprint string) error {
	if labels := s.Escrow.Needing(fingerprint); len(labels) > 0 {
		return model.Refuse("escrow-needs-it", len(labels), model.Clip(s.Escrow.Masters[fingerprint].Label), JoinClipped(labels))
	}
	return nil
}

// JoinClipped joins names, and truncates the result to fit on a line.
func JoinClipped(names []string) string {
	return model.ClipTo(strings.Join(names, ", "), model.MaxText/2)
}

// CheckEscrowGuards refuses to put a key into escrow if a token with the master escrow key has a lower security level than the key's own
// token, if no token has the master key, or if the master key's slot does not allow escrow.
func (s *State) CheckEscrowGuards(e model.Escrowed, seat model.Seat) error {
	master := s.Escrow.Masters[e.Master]
	slot, err := s.FindSlot(master.Slot)
	if err != nil {
		return err
	}
	if err := slot.Refuses(model.Actor{}, model.UseEscrow); err != nil {
		return err
	}

	holders := s.HoldersOf(master.Slot, e.Master)
	if len(holders) == 0 {
		return model.Refuse("master-lost", model.Clip(master.Label), master.Slot)
	}

	for _, node := range holders {
		if low := slot.Seats[node].Level; model.LowersLevel(seat.Level, low) {
			return model.Refuse("escrow-level", e.Slot, seat.Level, model.Clip(master.Label), node, low)
		}
		if seat.Lowers(slot.Seats[node]) {
			return model.Refuse("escrow-no-consent", e.Slot, model.Clip(master.Label), master.Slot, node)
		}
	}
	return nil
}

// CheckEscrow returns why a node's key in a slot cannot be put into escrow now, or nil.
func (s *State) CheckEscrow(slot, node string) error {
	_, seat, err := s.FindSeat(slot, node)
	if err != nil {
		return err
	}
	master := s.Escrow.ActiveMaster()
	if master == "" {
		return model.Refuse("no-active-master")
	}
	return s.CheckEscrowGuards(model.Escrowed{Slot: slot, Master: master}, seat)
}

// MayRecover refuses the recovery of a key if its approvals cannot be obtained, or if it could not succeed.
func (s *State) MayRecover(c *commands.BeginAct, m model.Meta) error {
	// Other nodes hand out the key for this act, so the permission that its sender names is not enough.
	if err := Authorize(s, m.Actor, m.Node, model.MayRecover, c.Slot); err != nil {
		return err
	}

	keys := c.Keys.Items()
	if len(keys) != 1 || c.Object != "slot/"+c.Slot {
		return model.Refuse("escrow-one-key")
	}

	fp := keys[0].Fingerprint
	e, kept := s.Escrow.Keys[fp]
	if !kept || e.Label != keys[0].Label { // approvers read the label
		return model.Refuse("not-in-escrow", model.Clip(keys[0].Label))
	}

	slot, seat, err := s.FindSeat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	if !s.Replays(earlier.WaitingTokensRecover) {
		if seat.Waits {
			return model.Refuse("outside", m.Node, c.Slot)
		}
	}

	// For another slot the key comes from elsewhere, so that slot must allow existing keys of its kind. Its own slot may allow new ones
	// instead.
	uses := []string{e.Use}
	if e.Slot == c.Slot {
		uses = model.UsesOfKey(e.Use)
	}
	if err := slot.Refuses(m.Actor, uses...); err != nil {
		return err
	}
	if high := s.levelOf(e); model.LowersLevel(high, seat.Level) {
		return model.RefuseLowLevel(e.Slot, e.Node, high, m.Node, seat.Level)
	}
	if e.Level == 0 && seat.RefusesUnrated() {
		return model.RefuseLowLevel(c.Slot, e.Node, e.Level, m.Node, seat.Level)
	}

	p, set := s.Policies[model.ActEscrowRecover]
	if !set {
		return model.Refuse("recovery-no-policy")
	}

	// Count the people who could approve a request for this recovery.
	asked := model.Approval{Asker: m.Actor, Node: m.Node, Slot: c.Slot, From: model.ListOf(SlotLabels(s.SlotsWithIDs(OriginsOfAct(c, s)))...)}
	able := 0
	for _, account := range s.Accounts {
		if s.Eligible(account, asked, p.Role) && (!p.Signed || account.CanSignApprovals()) {
			able++
		}
	}

	if need := asked.Needs(p); able < need {
		return model.Refuse("recovery-few-people", need, p.Role, able)
	}
	return nil
}

// levelOf returns the security level that a token needs to receive a key from escrow.
func (s *State) levelOf(e model.Escrowed) int {
	return max(e.Level, s.Slots[e.Slot].Seats[e.Node].Level)
}

// CompleteRecoveryPackage completes the record of a package with a key from escrow. The package must be for the approved token.
func (s *State) CompleteRecoveryPackage(p *model.Package, m model.Meta) error {
	// Such a package names the act of recovery in place of a backup. The act must be running on the sending node, for this key and slot.
	act := s.Acts[p.Backup.ID]
	if len(p.Keys) != 1 || act.Act != model.ActEscrowRecover || act.Recovers != p.Keys[0] || act.Node != m.Node || act.Object != "slot/"+p.Slot {
		return model.Refuse("recovery-not-approved")
	}

	e, kept := s.Escrow.Keys[act.Recovers]
	if !kept {
		return model.Refuse("not-in-escrow", model.Clip(act.Recovers))
	}

	p.Backup = &model.FromBackup{ID: act.ID, Node: e.Node, Made: e.Time, Escrow: true, Level: s.levelOf(e)}
	use := HeldUse(e.Use) // a certificate may have made the key a CA key since it was put in escrow
	for _, slot := range s.AllSlots() {
		use = commands.StricterUse(use, s.UseIn(slot, act.Recovers))
	}

	if !s.Replays(earlier.RecoveryDropsPurpose) {
		if use != "" {
			p.Backup.Uses = map[string]string{act.Recovers: use}
		}
	}
	if _, ordered := s.Destruction(p.Slot, act.Recovers); ordered {
		p.Backup.Destroyed = p.Keys
	}
	return nil
}

// MayBeDefault refuses a slot that does not allow escrow or has no active master escrow key. It also refuses a slot with a token whose
// security level is too low for the keys of another slot, which could then not be put into escrow.
func (s *State) MayBeDefault(label string, a model.Actor) error {
	slot, err := s.FindSlot(label)
	if err != nil {
		return err
	}
	if err := slot.Refuses(a, model.UseEscrow); err != nil {
		return err
	}

	has := false
	for _, k := range s.Escrow.Masters {
		has = has || (k.Slot == label && k.Active)
	}

	if !has {
		return model.Refuse("escrow-no-master", label)
	}

	low := model.LevelHighest
	for _, seat := range slot.Seats {
		low = min(low, seat.Level)
	}

	for _, other := range cow.SortedKeys(s.Slots) {
		for _, node := range cow.SortedKeys(s.Slots[other].Seats) {
			if high := s.Slots[other].Seats[node].Level; other != label && model.LowersLevel(high, low) {
				return model.Refuse("escrow-slot-low", label, other, high)
			}
		}
	}
	return nil
}
