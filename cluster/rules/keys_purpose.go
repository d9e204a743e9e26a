package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func setPurposeRules(c *commands.SetPurpose) Rules {
	return scriptable(ofSlot(c.Slot, c.Key), effects{Access: forCommand(c, setPurposeAddedAccess)})
}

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
	case was == c.Use && !s.PurposeGuessed(c.Slot, c.Key):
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
func setPurposeAddedAccess(c *commands.SetPurpose, s *state.State) []access.Change {
	slot := s.Slots[c.Slot]
	before := s.KeyFacts(slot, c.Key)
	return s.KeyAccessAdded(slot, c.Key, before, state.KeyFacts{Names: before.Names, Kinds: []string{c.Use}, Like: before.Like}, purposeLimit(c.Slot, c.Use))
}
