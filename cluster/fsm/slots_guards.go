package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file decides when a new token must wait for admission to its slot. An admitted token gets the slot's keys, and anyone with its
// code can use them. So policies apply before the token is created, and if the slot's other codes are protected, a user who decides about
// codes must admit it.
//
// Nodes check the State before they send keys, so a node that adds a token in its own name gets none. The node can still claim to act for
// such a user, as it can for any act without a policy.

// Takes reports whether keys of the slot are copied to and from a node.
func (s Slot) Takes(node string) bool { return s.Sync.Takes(node) && !s.Seats[node].Waits }

// Outside returns the message that explains how to admit the waiting token of a node.
func Outside(slot, node string) string {
	return refuse("outside", node, slot).Message
}

// hasSharedCode reports whether a token has the code of custodians who were set for it.
func (s Slot) hasSharedCode(seat Seat) bool {
	p, split := s.Generation(seat.Generation)
	return seat.Mode == Shared && split && slices.Contains(p.Nodes, seat.Node)
}

// admissionActs returns the acts that admitting a token to a slot amounts to.
func (s *State) admissionActs(slot Slot, seat Seat) (acts []string) {
	if s.replays(accessByList) {
		return s.legacyJoinActs(slot, seat)
	}
	for _, c := range s.joining(slot, seat) {
		acts = append(acts, actsOf(c)...)
	}
	return append(acts, slot.guardChangeActs(seat)...)
}

// creatingAct returns the latest running act by which a node is creating a token in a slot. Its Passed has the policies that any of the
// node's running acts of that kind have passed.
func (s *State) creatingAct(label, node string) (latest Act, begun bool) {
	var passed []string
	for _, id := range sorted(s.Acts) {
		if act := s.Acts[id]; act.Act == slotCreate && act.Node == node && act.Object == "slot/"+label {
			passed = append(passed, act.Passed.Items()...)
			if !act.Started.Before(latest.Started) {
				latest = act
				begun = true
			}
		}
	}
	latest.Passed = ListOf(passed...)
	return latest, begun
}

// mustWait reports whether a new token must wait for admission, as it must if an act that its admission amounts to was not approved. A
// user who may decide about codes admits a token by creating it.
func (s *State) mustWait(slot Slot, seat Seat, m Meta) bool {
	// A token joins if the slot has or had other tokens. Where only some accounts may use the slot, one of them must have added it.
	joins := len(without(slot.Seats, seat.Node)) > 0 || s.continuesWithAnother(slot, seat)
	if joins && slot.Partition.restricted() && (m.Actor.Kind == ByNode || slot.Refuses(m.Actor) != nil) {
		return true
	}
	if slot.awaitsCustodians(seat) || s.wasStolen(slot, seat) {
		return true
	}
	// Each act that the admission amounts to must have been approved with the creation, if a policy covers it. An act that only security
	// officers decide needs an officer's decision even without a policy.
	created, _ := s.creatingAct(slot.Label, m.Node)
	passed := created.Passed.Items()
	decided := Authorize(s, m.Actor, m.Node, MayManageCodes, "") == nil || slices.Contains(passed, seatAdmit)
	return slices.ContainsFunc(s.admissionActs(slot, seat), func(act string) bool {
		return !slices.Contains(passed, act) && (s.coversIn(slot, act) || (!decided && slices.Contains(officersActs, act)))
	})
}

// choosesMode reports whether a person is choosing the mode of a node's token in a running act. Without such an act, a token that a
// snapshot of its machine has returned to an earlier mode must be admitted again.
func (s *State) choosesMode(label, node string) bool {
	for _, act := range s.Acts {
		if act.Node == node && act.Object == "slot/"+label && (act.Act == slotSetMode || act.Act == slotCreate) {
			return true
		}
	}
	return false
}

// adopted reports whether a seat that replaces old is Adopted: its code was changed from one that users had, without the
// approval of those who decide about codes.
func (s *State) adopted(label string, seat, old Seat, m Meta) bool {
	if s.replays(accessByList) {
		return false
	}
	if seat.Mode != Generated {
		return false
	}
	// Only the change of one token from a code that users have to a generated code adopts it.
	if old.Serial != seat.Serial || old.Mode != Manual {
		return seat.Adopted
	}
	for _, act := range s.Acts {
		if act.Node == m.Node && act.Object == "slot/"+label && (act.Act == slotSetMode || slices.Contains(act.Passed.Items(), slotSetMode)) {
			return false
		}
	}
	return s.Covers(label, slotSetMode) || Authorize(s, m.Actor, m.Node, MayManageCodes, "") != nil
}

// officersActs lists the acts on a token and its keys that only security officers decide.
var officersActs = []string{slotSetMode, seatLevel, slotPartition, accountPut}

// putAdmittedSeat stores an admitted token. The token fills a vacancy, if there is one, and is no longer a former token.
func (s *State) putAdmittedSeat(slot Slot, seat Seat) {
	if !s.standsIn(slot, seat.Node) {
		slot.fillVacancy(seat.Node)
	}
	slot.Former.Tokens = slot.Former.without(seat.Node, seat.Serial)
	seat.Waits = false
	s.putSeat(slot, seat)
	s.dropRegainedKeys(slot.Label, seat.Node)
}

// AdmitSeat admits a waiting token to its slot.
type AdmitSeat struct {
	Slot   string `json:"slot"`
	Node   string `json:"node"`
	Serial string `json:"serial"` // of the token that its author saw
}

func (c *AdmitSeat) Kind() string { return seatAdmit }

func (c *AdmitSeat) rules() rules {
	return scriptable(ofSlot(c.Slot).on(c.Node), effects{
		alsoNow: func(s *State, _ Meta) []string { return s.Slots[c.Slot].guardChangeActs(s.Slots[c.Slot].Seats[c.Node]) },
		access: func(s *State, _ Meta) []access.Change {
			if slot, seat, err := s.seat(c.Slot, c.Node); err == nil {
				return s.joining(slot, seat)
			}
			return nil
		},
	})
}

func (c *AdmitSeat) describe() (string, string) {
	return "slot/" + c.Slot, "node/" + c.Node + ", token " + c.Serial
}

func (c *AdmitSeat) validate() error {
	return check(checkLabel(c.Slot), checkName("node name", c.Node), checkLine("token serial", c.Serial, maxSerial))
}

func (c *AdmitSeat) allowed(s *State, _ Meta) error {
	if seat := s.Slots[c.Slot].Seats[c.Node]; seat.Waits && seat.Mode != Generated {
		return s.checkDisclosure(c.Slot)
	}
	return nil
}

func (c *AdmitSeat) apply(s *State, _ Meta) error {
	slot, seat, err := s.seat(c.Slot, c.Node)
	if err != nil {
		return err
	}
	switch {
	case seat.Serial != c.Serial:
		return refuse("token-replaced", c.Node, c.Slot)
	case !seat.Waits:
		return refuse("takes-part", c.Node, c.Slot)
	}
	seat.Adopted = false
	s.putAdmittedSeat(slot, seat)
	return nil
}
