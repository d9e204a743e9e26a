package fsm

import (
	"maps"
	"slices"
)

// Before ProtocolPromises, a client's request for a non-extractable key led to an order only if the client had a right for that. This file
// keeps that behavior for the logs of those protocols, and takes the right from stored clients afterwards.

const rightSeal = "non-extractable"

// sealsIn reports whether the client's requests to seal keys in a slot become orders.
func (c SigningClient) sealsIn(slot string) bool {
	return c.Slot == slot && !c.InDoubt() && c.May(rightSeal)
}

// sealRequested reports whether the client that has created a key has asked to seal it, and has that right now. An order outlasts both.
func (s *State) sealRequested(slot, fp string) bool {
	u := s.Unmet[destructionName(slot, fp)]
	return u.Sealable && s.SigningClients[u.Client].sealsIn(slot)
}

// sealingActs returns a function for effects.alsoNow. Giving a client rightSeal needs the approvals for slotSync, because sealing is a
// part of a slot's synchronization settings.
func sealingActs(name, slot string, rights []string) func(*State, Meta) []string {
	return func(s *State, _ Meta) []string {
		if slices.Contains(rights, rightSeal) && !s.SigningClients[name].sealsIn(slot) {
			return []string{slotSync}
		}
		return nil
	}
}

// trackSealingClients orders the keys of a client that gains the right to have them sealed. The orders outlast the client. Only taking the
// right from it withdraws those that have not begun.
func (s *State) trackSealingClients(before *State, m Meta) {
	for _, name := range sorted(before.SigningClients) {
		was := before.SigningClients[name]
		is, stays := s.SigningClients[name]
		if was.sealsIn(was.Slot) && !is.sealsIn(was.Slot) {
			s.storeSealsOfSlot(before, was.Slot, m)
		}

		if stays && was.May(rightSeal) && !is.May(rightSeal) {
			by := Actor{Kind: ByClient, Name: name}.String()
			s.dropSeals(func(o SealOrder) bool {
				return o.Slot == was.Slot && o.Cause == SealForClient && o.By == by && !o.Begun
			})
			s.storeSealsOfSlot(s, was.Slot, m) // its settings may ask for them, too
		}
	}

	for _, name := range sorted(s.SigningClients) {
		if is := s.SigningClients[name]; is.sealsIn(is.Slot) && !before.SigningClients[name].sealsIn(is.Slot) {
			s.storeSealsOfSlot(s, is.Slot, m)
		}
	}
}

func (s *State) dropSeals(drop func(SealOrder) bool) {
	orders := maps.Clone(s.Seals)
	maps.DeleteFunc(orders, func(_ string, o SealOrder) bool { return drop(o) })
	s.Seals = orNil(orders)
}

// retireSealRight takes rightSeal from all clients. The orders that they have given stay in force.
func (s *State) retireSealRight(m Meta) {
	for _, name := range sorted(s.SigningClients) {
		c := s.SigningClients[name]
		if !c.May(rightSeal) || len(c.Rights) == 1 { // an empty list would give it RightSign
			continue
		}

		s.storeSealsOfSlot(s, c.Slot, m)
		c.Rights = slices.DeleteFunc(slices.Clone(c.Rights), func(right string) bool { return right == rightSeal })
		s.SigningClients = with(s.SigningClients, name, c)
	}
}
