package fsm

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Before ProtocolPromises, a client's request for a non-extractable key led to an order only if the client had a right for that. This file
// keeps that behavior for the logs of those protocols, and takes the right from stored clients afterwards.

// trackSealingClients orders the keys of a client that gains the right to have them sealed. The orders outlast the client. Before
// ProtocolPromises, taking the right from it withdraws those that have not begun.
func trackSealingClients(s, before *state.State, m model.Meta) {
	for _, name := range cow.SortedKeys(before.Clients) {
		was := before.Clients[name]
		is, stays := s.Clients[name]
		if was.SealsIn(was.Slot) && !is.SealsIn(was.Slot) {
			storeSealsOfSlot(s, before, was.Slot, m)
		}

		if s.Protocol() < model.ProtocolPromises && stays && was.May(model.RightSeal) && !is.May(model.RightSeal) {
			by := model.Actor{Kind: model.ByClient, Name: name}.String()
			dropSeals(s, func(o model.SealOrder) bool {
				return o.Slot == was.Slot && o.Cause == model.SealForClient && o.By == by && !o.Begun
			})
			storeSealsOfSlot(s, s, was.Slot, m) // its settings may ask for them, too
		}
	}

	for _, name := range cow.SortedKeys(s.Clients) {
		if is := s.Clients[name]; is.SealsIn(is.Slot) && !before.Clients[name].SealsIn(is.Slot) {
			storeSealsOfSlot(s, s, is.Slot, m)
		}
	}
}

func dropSeals(s *state.State, drop func(model.SealOrder) bool) {
	orders := maps.Clone(s.Seals)
	maps.DeleteFunc(orders, func(_ string, o model.SealOrder) bool { return drop(o) })
	s.Seals = model.OrNil(orders)
}

// retireSealRight takes RightSeal from all clients. The orders that they have given stay in force.
func retireSealRight(s *state.State, m model.Meta) {
	for _, name := range cow.SortedKeys(s.Clients) {
		c := s.Clients[name]
		if !c.May(model.RightSeal) || len(c.Rights) == 1 { // an empty list would give it RightSign
			continue
		}

		storeSealsOfSlot(s, s, c.Slot, m)
		c.Rights = slices.DeleteFunc(slices.Clone(c.Rights), func(right string) bool { return right == model.RightSeal })
		s.Clients = cow.With(s.Clients, name, c)
	}
}
