package cluster

import "slices"

// A token that is new to a slot is one more place for the slot's keys, and anyone who has its code can use them there. So it
// answers to what people have decided about both: to policies before it is made, and where people guard the code elsewhere,
// to somebody who decides about codes. Nodes look at the State before they send anything, so a node that makes itself a seat
// in its own name gets nothing by it. It can name a person who may decide, as for any act that no policy is about.

// Takes reports whether keys of the slot travel to a node and from it.
func (s Slot) Takes(node string) bool { return s.Sync.Takes(node) && !s.Seats[node].Waits }

// Outside says of a node whose token waits what to do.
func Outside(slot, node string) string {
	return refuse("outside", node, slot).Message
}

// joining are the acts that a new token in a slot amounts to: keys go there from now on, and somebody else has the code.
func (s *State) joining(slot Slot, seat Seat) (acts []string) {
	others := without(slot.Seats, seat.Node)
	if s.Protocol() < protocolGuards || len(others) == 0 {
		return nil
	}
	if slot.shares(seat) {
		return nil // who has set its custodians has decided all that
	}
	acts = []string{slotCreate}
	if slot.Sync.Mode == Automatic && slot.Sync.Takes(seat.Node) {
		acts = append(acts, slotSync, syncRelease, syncBuild)
	}
	if seat.Mode != Generated || heldByPeople(others) {
		acts = append(acts, slotSetMode)
	}
	return acts
}

// shares reports whether a token has the code of custodians who were set for it.
func (s Slot) shares(seat Seat) bool {
	p, split := s.Generation(seat.Generation)
	return seat.Mode == Shared && split && slices.Contains(p.Nodes, seat.Node)
}

// admitting are the acts that it amounts to when a token takes part in a slot.
func (s *State) admitting(slot Slot, seat Seat) []string {
	return append(s.joining(slot, seat), slot.departures(seat)...)
}

// creation reports whether a node is creating a token in a slot, and under which policies others have approved that.
func (s *State) creation(label, node string) (passed []string, begun bool) {
	for _, act := range s.Acts {
		if act.Act == slotCreate && act.Node == node && act.Object == "slot/"+label {
			passed, begun = append(passed, act.Passed.Items()...), true
		}
	}
	return passed, begun
}

// heldByPeople reports whether people have the code of some of these tokens.
func heldByPeople(seats map[string]Seat) bool {
	for _, seat := range seats {
		if seat.Mode != Generated {
			return true
		}
	}
	return false
}

// mustWait reports whether a new token begins outside: something that it amounts to was not decided. Somebody who may decide
// about codes decides by creating it.
func (s *State) mustWait(slot Slot, seat Seat, m Meta) bool {
	if others := without(slot.Seats, seat.Node); len(others) > 0 && slot.Partition.restricted() && (m.Actor.Kind == ByNode || slot.Refuses(m.Actor) != nil) {
		return true
	}
	if slot.awaitsCustodians(seat) {
		return true
	}
	passed, _ := s.creation(slot.Label, m.Node)
	for _, act := range s.admitting(slot, seat) {
		if slices.Contains(passed, act) {
			continue
		}
		if s.CoveredAct(act) || (act == slotSetMode || act == seatLevel) && Authorize(s, m.Actor, m.Node, MayManageCodes, "") != nil {
			return true
		}
	}
	return false
}

// AdmitSeat lets a token take part in a slot that waits for that.
type AdmitSeat struct {
	Slot   string `json:"slot"`
	Node   string `json:"node"`
	Serial string `json:"serial"` // of the token that its author saw
}

func (c *AdmitSeat) slot() string { return c.Slot }
func (c *AdmitSeat) Kind() string { return seatAdmit }

func (c *AdmitSeat) describe() (string, string) {
	return "slot/" + c.Slot, "node/" + c.Node + ", token " + c.Serial
}

func (c *AdmitSeat) validate() error {
	return check(checkLabel(c.Slot), checkName("node name", c.Node), checkLine("token serial", c.Serial, maxSerial))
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
	slot.fill(c.Node)
	seat.Waits = false
	s.putSeat(slot, seat)
	return nil
}
