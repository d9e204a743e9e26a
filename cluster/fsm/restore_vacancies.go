package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// inheritVacancy passes the custodians of a lost token to the new token that fills its vacancy. It also passes the security level, if the
// new token's module has the same name. Only root chooses that name.
func inheritVacancy(s *state.State, slot *model.Slot, seat *model.Seat) {
	v, vacant := slot.Vacancy(seat.Node)
	if !vacant {
		return
	}
	if seat.Module == v.Module && (v.Level != model.LevelSoftware || s.Protocol() < model.ProtocolConsent) { // an HSM may replace software
		seat.Level = v.Level
	}
	p, split := slot.Newest()
	_, created := s.CreatingAct(slot.Label, seat.Node) // without an act, a node could get the custodians' secret and pass no policy
	created = endCreation(s, slot.Label, seat.Node) || created
	if v.Mode == model.Shared && seat.Mode == model.Manual && !seat.Kept && split && created && !slices.Contains(p.Nodes, seat.Node) {
		p.Nodes = slices.Sorted(slices.Values(append(slices.Clone(p.Nodes), seat.Node)))
		slot.Custody = append(slices.Clone(slot.Custody[:len(slot.Custody)-1]), p)
	}
}

// beginCreation notes that a node may create a token for the custodians of a lost one. The note outlasts the act, because the node may stop
// before it has reported the token.
func beginCreation(s *state.State, c *commands.BeginAct, node string) {
	if s.Replays(earlier.ProtectionsLostInRestore) {
		return
	}
	if c.Act != model.ActSlotCreate || c.Mode != model.Manual {
		return
	}

	lost := s.LostSlot(c.Slot)
	if v, _ := s.Slots[c.Slot].Vacancy(node); v.Mode == model.Shared && lost.Label != "" && !slices.Contains(lost.Creating, node) {
		lost.Creating = append(slices.Clip(lost.Creating), node)
		putLostSlot(s, lost)
	}
}

// endCreation drops the note of beginCreation, and reports whether there was one.
func endCreation(s *state.State, label, node string) bool {
	lost := s.LostSlot(label)
	at := slices.Index(lost.Creating, node)
	if at < 0 {
		return false
	}

	lost.Creating = slices.Concat(lost.Creating[:at], lost.Creating[at+1:])
	putLostSlot(s, lost)
	return true
}

func putLostSlot(s *state.State, lost model.LostSlot) {
	after := *s.Backup.After
	after.Slots = cow.With(after.Slots, lost.Label, lost)
	s.Backup.After = &after
}
