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

// shares reports whether a token has the code of custodians who were set for it.
func (s Slot) shares(seat Seat) bool {
	p, split := s.Generation(seat.Generation)
	return seat.Mode == Shared && split && slices.Contains(p.Nodes, seat.Node)
}

// admitting are the acts that it amounts to when a token takes part in a slot.
func (s *State) admitting(slot Slot, seat Seat) (acts []string) {
	if s.Protocol() < protocolAccess {
		return s.listedJoining(slot, seat)
	}
	for _, c := range s.joining(slot, seat) {
		acts = append(acts, actsOf(c)...)
	}
	return append(acts, slot.departures(seat)...)
}

// creation returns the latest act by which a node is creating a token in a slot, with the policies that any such act has passed.
func (s *State) creation(label, node string) (latest Act, begun bool) {
	var passed []string
	for _, id := range sorted(s.Acts) {
		if act := s.Acts[id]; act.Act == slotCreate && act.Node == node && act.Object == "slot/"+label {
			if passed = append(passed, act.Passed.Items()...); !act.Started.Before(latest.Started) {
				latest, begun = act, true
			}
		}
	}
	latest.Passed = ListOf(passed...)
	return latest, begun
}

// mustWait reports whether a new token begins outside: something that it amounts to was not decided. Somebody who may decide
// about codes decides by creating it.
func (s *State) mustWait(slot Slot, seat Seat, m Meta) bool {
	if others := without(slot.Seats, seat.Node); len(others) > 0 && slot.Partition.restricted() && (m.Actor.Kind == ByNode || slot.Refuses(m.Actor) != nil) {
		return true
	}
	if slot.awaitsCustodians(seat) || s.wasStolen(slot, seat) {
		return true
	}
	created, _ := s.creation(slot.Label, m.Node)
	passed := created.Passed.Items()
	decided := Authorize(s, m.Actor, m.Node, MayManageCodes, "") == nil || slices.Contains(passed, seatAdmit)
	return slices.ContainsFunc(s.admitting(slot, seat), func(act string) bool {
		return !slices.Contains(passed, act) && (s.CoveredAct(act) || !decided && slices.Contains(officersActs, act))
	})
}

// adopted reports whether a seat that replaces old is Adopted: its code was changed from one that people had, and not as those have
// decided who decide about codes.
func (s *State) adopted(label string, seat, old Seat, m Meta) bool {
	if s.Protocol() < protocolAccess || seat.Mode != Generated {
		return false
	}
	if old.Serial != seat.Serial || old.Mode != Manual {
		return seat.Adopted
	}
	for _, act := range s.Acts {
		if act.Node == m.Node && act.Object == "slot/"+label && (act.Act == slotSetMode || slices.Contains(act.Passed.Items(), slotSetMode)) {
			return false
		}
	}
	return s.CoveredAct(slotSetMode) || Authorize(s, m.Actor, m.Node, MayManageCodes, "") != nil
}

// officersActs are what only security officers decide about a token and the keys that it brings.
var officersActs = []string{slotSetMode, seatLevel, slotPartition, accountPut}

// takePart stores a token that does not wait. It fills a vacancy, and is no former token any more.
func (s *State) takePart(slot Slot, seat Seat) {
	slot.fill(seat.Node)
	slot.Former.Tokens = slot.Former.without(seat.Node, seat.Serial)
	seat.Waits = false
	s.putSeat(slot, seat)
	s.regain(slot.Label, seat.Node)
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
	seat.Adopted = false
	s.takePart(slot, seat)
	return nil
}
