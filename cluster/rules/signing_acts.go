package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A PKCS#11 client changes its slot as an actor of its own. It can send only the commands whose rules name a right that it has, and it
// cannot ask for approval.

// ClientMay refuses a client's command if the client lacks the right for it, or may not use its keys.
func ClientMay(s *state.State, cmd commands.Command, m model.Meta) error {
	r := Of(cmd)
	var kinds []string
	if act, begins := cmd.(*commands.BeginAct); begins {
		kinds = act.Kinds.Items()
	} else if r.right == "" {
		return model.Refuse("client-no-right", m.Actor.Name, cmd.Kind())
	}

	c := s.Clients[m.Actor.Name]
	if !m.Time.Before(c.Until) {
		return c.Expired()
	}
	if c.At(m.Time).Closed {
		return model.Refuse("signing-suspended", c.Name)
	}
	if !c.May(r.right) {
		return model.Refuse("client-no-right", c.Name, commands.ActName(cmd))
	}

	for _, kind := range kinds {
		if !slices.Contains(c.Uses, kind) {
			return model.Refuse("client-no-use", c.Name, kind)
		}
	}

	slot := s.Slots[c.Slot]
	for _, fp := range r.Keys {
		if s.KnowsKey(c.Slot, fp) && !s.KeyFacts(slot, fp).SignsFor(c, slot) { // a key that was just created is not listed yet
			return model.Refuse("client-no-key", c.Name, fp)
		}
	}
	return nil
}
