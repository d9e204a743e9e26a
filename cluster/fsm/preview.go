package fsm

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file tries a command on a copy of the State, so that a person can see its effects before it is proposed.

// A Reviewer sees each command of a person before it is proposed, and stops it with an error. It informs, and authorizes nothing.
type Reviewer interface {
	Review(context.Context, *State, Command, Actor) error
}

// Review shows a command to the caller's Reviewer, if there is one. If an action takes other steps before its main command, the action
// calls Review itself.
func (s *State) Review(ctx context.Context, cmd Command, caller Caller) error {
	if caller.Reviewer == nil || caller.Kind == ByNode {
		return nil
	}
	return caller.Reviewer.Review(ctx, s.Whole(), cmd, caller.Actor)
}

// A Preview is the result of a command on a copy of the State.
type Preview struct {
	Command Command
	Act     string   // its name in the audit log
	Slot    string   // the slot that the command is about, if any
	Detail  string   // as in the audit log
	Nodes   []string // the nodes on which the command runs
	Before  *State   // as the actor sees it
	After   *State   // with the intended result of an act on an HSM; it has hidden slots, too

	Access []access.Change
	Lost   []KeyLoss
	Loss   *Error // the refusal, unless the actor accepts its ID

	Waits    bool // the command would wait for approval
	Approved bool // the command is already approved, and its requester repeats it
}

// A KeyLoss is a key that has no usable copy after a command.
type KeyLoss struct {
	Slot, Name string
	Restorable bool   // from a stored backup or from escrow
	OnWordOf   string // if only a carried backup restores it: who has recorded that
}

// Preview tries a command that the first of some nodes sends. An act on an HSM is then repeated on the others.
func (s *State) Preview(cmd Command, actor Actor, nodes, offline []string, now time.Time) (Preview, error) {
	m := Meta{Time: now, Node: nodes[0], Actor: actor}
	r := cmd.rules()
	p := Preview{Command: cmd, Act: actName(cmd), Slot: r.slot, Nodes: nodes, Before: new(Views).For(s, actor), After: s.scratchCopy()}
	_, p.Detail = cmd.describe()
	if err := s.authorize(cmd, m); err != nil {
		return p, err
	}

	p.Waits = errors.Is(p.After.passPolicies(cmd, m), NeedsApproval)
	p.Approved = !p.Waits && len(s.policiesOn(cmd, m)) > 0
	if err := cmd.apply(p.After, m); err != nil {
		return p, err
	}
	p.Loss = s.lossToConfirm(cmd, m, nodes, p.After)

	if act, begins := cmd.(*BeginAct); begins {
		for _, node := range nodes {
			m.Node = node
			p.Access = append(p.Access, s.addedAccess(cmd, m)...)
			act.intend(p.After, m)
		}
	} else {
		p.Access = s.addedAccess(cmd, m)
	}

	p.After.trackSeals(s, cmd, m)
	hidden := s.hiddenFrom(actor)
	p.Access = slices.DeleteFunc(p.Access, func(c access.Change) bool {
		return c.Barred || slices.Contains(hidden, c.Slot) || slices.Contains(hidden, c.From)
	})

	p.Lost = keyLosses(compareAvailability(s, p.After, offline), hidden)
	return p, nil
}

// intend applies the expected result of an act to s, which must be a copy. The real State changes only when the node reports that result.
func (c *BeginAct) intend(s *State, m Meta) {
	s.giveUpEscrow(c)
	slot := s.Slots[c.Slot]
	seat, seated := slot.Seats[m.Node]
	switch {
	case !seated:
		return
	case c.Act == seatRemove:
		s.removeSeat(c.Slot, m.Node, s.Protocol(), m)
		return
	case c.Act == keyRename:
		s.intendNames(c)
		return
	case c.Act == slotSetMode && c.Mode != "":
		seat.Mode = c.Mode
		seat.Kept = c.Kept
	// A token stays usable if its node has the code, because the code is generated or stored there.
	case c.Act == "slot.deactivate" && seat.State == Active && seat.Mode != Generated && !seat.Kept:
		seat.State = Down
	default:
		return
	}

	slot.Seats = with(slot.Seats, m.Node, seat)
	s.Slots = with(s.Slots, c.Slot, slot)
}

// intendNames gives the keys of an act their new label and ID on all nodes.
func (s *State) intendNames(c *BeginAct) {
	for _, k := range c.Keys.Items() {
		for node, inv := range s.Keys[c.Slot] {
			if h, has := inv.List().Lookup(k.Fingerprint); has {
				h.Label = c.Renamed.Label
				h.ID = c.Renamed.ID
				inv.list = inv.list.with(nil, []Held{h}, s.Keys[c.Slot])
				s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
			}
		}
	}
}
