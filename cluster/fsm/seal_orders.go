package fsm

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// To seal a key is to make it non-extractable. That is final, so a node does it only by an order. This file creates, keeps and withdraws
// those orders. Package sealing decides when their conditions are met.

// keptSeals is the size of State.Seals above which a new order drops those of the keys that the cluster no longer knows.
const keptSeals = 10_000

// trackSeals stores the orders that a command has caused, and drops those that it has withdrawn.
func trackSeals(s, before *state.State, cmd commands.Command, m model.Meta) {
	recallDeliveries(s, before)

	_, upgrades := cmd.(*commands.SetNode)
	if s.Replays(earlier.SealOrdersUnrecorded) {
		return
	}
	first := before.Replays(earlier.SealOrdersUnrecorded)
	if first && !upgrades { // see whereabouts.TrackKeys
		return
	}

	if act, begins := cmd.(*commands.BeginAct); begins {
		promiseOriginal(s, act, m)
	}
	if report, reports := cmd.(*commands.ReportKeys); reports {
		inheritPromises(s, report, m.Node)
		storeSeals(s, s, report.Slot, report.Put, m)
	}
	if unmet, reports := cmd.(*commands.ReportUnmet); reports {
		storeSeals(s, s, unmet.Slot, []model.Held{s.LastKnown(unmet.Slot, m.Node, unmet.Key)}, m)
	}
	if set, sets := cmd.(*commands.SetSync); sets {
		storeSealsOfSlot(s, before, set.Slot, m)
		withdrawSeals(s, set.Slot, set.KeepExtractable.Items())
		storeSealsOfSlot(s, s, set.Slot, m)
	}

	if !cow.Same(before.Clients, s.Clients) {
		trackSealingClients(s, before, m)
	}

	if first { // the keys that wait get their orders
		for _, label := range cow.SortedKeys(s.Slots) {
			storeSealsOfSlot(s, s, label, m)
		}
	}

	if s.Protocol() < model.ProtocolPromises {
		return
	}

	if !cow.Same(before.Slots, s.Slots) || !cow.Same(before.Apps, s.Apps) {
		trackKnownCodes(s, before, m)
	}
	if _, reports := cmd.(*commands.ReportSeat); reports || upgrades { // a report also follows a restore, and the removal of the last older node
		retireSealRight(s, m)
	}
}

// trackKnownCodes updates the orders in the slots whose codes have become known or secret.
func trackKnownCodes(s, before *state.State, m model.Meta) {
	if len(s.Unmet) == 0 {
		return
	}

	for _, label := range cow.SortedKeys(s.Slots) {
		if !maps.Equal(before.KnownCodes(label), s.KnownCodes(label)) {
			storeSealsOfSlot(s, s, label, m)
		}
	}
}

// storeSealsOfSlot is storeSeals for each key of a slot that has an order or an extractable copy.
func storeSealsOfSlot(s, from *state.State, label string, m model.Meta) {
	if !state.MayHaveSealOrders(from, label) {
		return
	}

	keys := map[string]model.Held{}
	for _, node := range cow.SortedKeys(from.Keys[label]) {
		for fp, h := range from.Keys[label][node].List().All() {
			if !keys[fp].Extractable {
				keys[fp] = h
			}
		}
	}

	for _, order := range from.Seals {
		if _, held := keys[order.Key]; order.Slot == label && !held {
			last, _ := from.AbsentKey(label, order.Key)
			last.Fingerprint = order.Key
			keys[order.Key] = last
		}
	}
	storeSeals(s, from, label, slices.Collect(maps.Values(keys)), m)
}

// storeSeals stores in s what SealOrderOf says about some keys in the state from.
func storeSeals(s, from *state.State, label string, keys []model.Held, m model.Meta) {
	changes := map[string]model.SealOrder{} // the zero value stands for no order
	for _, key := range keys {
		name := model.DestructionName(label, key.Fingerprint)
		order, ordered := state.SealOrderOf(from, label, key)
		if ordered && order.Time.IsZero() {
			order.Time = m.Time
		}
		if ordered && !order.Begun {
			order.Begun = from.HasSealedCopy(label, key.Fingerprint)
		}
		if order != s.Seals[name] {
			changes[name] = order
		}
	}
	putSeals(s, changes)
}

// putSeals replaces orders by their names. The zero value removes one.
func putSeals(s *state.State, changes map[string]model.SealOrder) {
	if len(changes) == 0 {
		return
	}

	orders := make(map[string]model.SealOrder, len(s.Seals)+len(changes))
	maps.Copy(orders, s.Seals)
	maps.Copy(orders, changes)
	crowded := len(orders) > max(keptSeals, len(s.Seals))
	maps.DeleteFunc(orders, func(name string, o model.SealOrder) bool {
		_, changed := changes[name]
		return o.Key == "" || (crowded && !changed && !s.RemembersKey(o.Slot, o.Key))
	})
	s.Seals = model.OrNil(orders)
}

// withdrawSeals ends the orders for some keys, and their clients' requests, which would renew them.
func withdrawSeals(s *state.State, label string, prints []string) {
	changes := map[string]model.SealOrder{}
	for _, fp := range prints {
		changes[model.DestructionName(label, fp)] = model.SealOrder{}
		neverSeal(s, label, fp)
		withdrawPromise(s, label, fp)
	}
	putSeals(s, changes)
}

// neverSeal notes that a key cannot be sealed any more.
func neverSeal(s *state.State, slot, fp string) {
	if u := s.Unmet[model.DestructionName(slot, fp)]; u.Sealable {
		u.Sealable = false
		s.Unmet = cow.With(s.Unmet, model.DestructionName(slot, fp), u)
	}
}

// orderSealsAgain orders keys to be sealed once they are restored. One token suffices, because the cluster may have no other any more.
func orderSealsAgain(s *state.State, label string, prints []string, by string, now time.Time) {
	if s.Replays(earlier.SealOrdersUnrecorded) {
		return
	}

	changes := map[string]model.SealOrder{}
	for _, fp := range prints {
		changes[model.DestructionName(label, fp)] = model.SealOrder{Slot: label, Key: fp, Cause: model.SealForRestore, By: by, Time: now, Tokens: 1,
			Backup: true, Begun: true}
	}
	putSeals(s, changes)
}

// orderLostSeals is orderSealsAgain for the keys of a lost cluster that are newly known to have been sealed.
func orderLostSeals(s *state.State, label string, was, is map[string]model.LostKey) {
	prints := slices.DeleteFunc(cow.SortedKeys(is), func(fp string) bool { return !is[fp].Sealed || was[fp].Sealed })
	orderSealsAgain(s, label, prints, s.Backup.After.By, s.Backup.After.Time)
}
