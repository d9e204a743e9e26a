package fsm

import (
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file tries a command on a copy of the State, so that a person can see its effects before it is proposed.

// PreviewOf tries a command that the first of some nodes sends. An act on an HSM is then repeated on the others.
func PreviewOf(s *state.State, cmd commands.Command, actor model.Actor, nodes, offline []string, now time.Time) (state.Preview, error) {
	m := model.Meta{Time: now, Node: nodes[0], Actor: actor}
	r := rules.Of(cmd)
	p := state.Preview{Command: cmd, Act: commands.ActName(cmd), Slot: r.Slot, Nodes: nodes, Before: new(views.Cache).For(s, actor), After: s.ScratchCopy()}
	_, p.Detail = cmd.Describe()
	if err := authorize(s, cmd, m); err != nil {
		return p, err
	}

	p.Waits = errors.Is(passPolicies(p.After, cmd, m), model.NeedsApproval)
	p.Approved = !p.Waits && len(policiesOn(s, cmd, m)) > 0
	if err := apply(cmd, p.After, m); err != nil {
		return p, err
	}
	p.Loss = lossToConfirm(s, cmd, m, nodes, p.After)

	if act, begins := cmd.(*commands.BeginAct); begins {
		for _, node := range nodes {
			m.Node = node
			p.Access = append(p.Access, allAddedAccess(s, cmd, m)...)
			intendAct(act, p.After, m)
		}
	} else {
		p.Access = allAddedAccess(s, cmd, m)
	}

	trackSeals(p.After, s, cmd, m)
	hidden := s.HiddenFrom(actor)
	p.Access = slices.DeleteFunc(p.Access, func(c access.Change) bool {
		return c.Barred || slices.Contains(hidden, c.Slot) || slices.Contains(hidden, c.From)
	})

	p.Lost = keyLosses(rules.CompareAvailability(s, p.After, offline), hidden)
	return p, nil
}

// Refuses returns why a command would be refused in this state, apart from policies, or nil. It is for commands that people
// must prepare, such as by presenting a card.
func Refuses(s *state.State, cmd commands.Command, actor model.Actor, node string) error {
	m := model.Meta{Time: s.LastTime(), Node: node, Actor: actor}
	if err := model.Check(cmd.Validate(), s.CheckSupported(cmd), authorize(s, cmd, m)); err != nil {
		return err
	}
	return apply(cmd, s.ScratchCopy(), m)
}

// intendAct applies the expected result of an act to s, which must be a copy. The real State changes only when the node reports that result.
func intendAct(c *commands.BeginAct, s *state.State, m model.Meta) {
	giveUpEscrow(s, c)
	slot := s.Slots[c.Slot]
	seat, seated := slot.Seats[m.Node]
	switch {
	case !seated:
		return
	case c.Act == model.ActSeatRemove:
		removeSeat(s, c.Slot, m.Node, s.Protocol(), m)
		return
	case c.Act == commands.ActKeyRename:
		intendNames(s, c)
		return
	case c.Act == model.ActSlotSetMode && c.Mode != "":
		seat.Mode = c.Mode
		seat.Kept = c.Kept
	// A token stays usable if its node has the code, because the code is generated or stored there.
	case c.Act == "slot.deactivate" && seat.State == model.Active && seat.Mode != model.Generated && !seat.Kept:
		seat.State = model.Down
	default:
		return
	}

	slot.Seats = cow.With(slot.Seats, m.Node, seat)
	s.Slots = cow.With(s.Slots, c.Slot, slot)
}

// intendNames gives the keys of an act their new label and ID on all nodes.
func intendNames(s *state.State, c *commands.BeginAct) {
	for _, k := range c.Keys.Items() {
		for node, inv := range s.Keys[c.Slot] {
			if h, has := inv.List().Lookup(k.Fingerprint); has {
				h.Label = c.Renamed.Label
				h.ID = c.Renamed.ID
				inv.ChangeKeys(nil, []model.Held{h}, s.Keys[c.Slot])
				s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
			}
		}
	}
}
