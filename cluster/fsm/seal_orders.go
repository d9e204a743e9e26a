package fsm

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// To seal a key is to make it non-extractable. That is final, so a node does it only by an order. This file creates, keeps and withdraws
// those orders. Package sealing decides when their conditions are met.

// keptSeals is the size of State.Seals above which a new order drops those of the keys that the cluster no longer knows.
const keptSeals = 10_000

// Causes of a SealOrder.
const (
	SealForSlot    = "slot"    // the slot's synchronization settings ask for it
	SealForClient  = "client"  // the client that has created the key has asked for it, and nothing else protects the key
	SealForImport  = "import"  // the key was non-extractable before its file was imported, and nothing else protects it
	SealForRestore = "restore" // the key was sealed, or about to be, before it was restored
)

// A SealOrder is the order to make a key non-extractable on all its tokens, once each participating node has it. It stays after it has
// run, because the key may be restored from a backup.
type SealOrder struct {
	Slot  string    `json:"slot"`
	Key   string    `json:"key"`           // fingerprint
	Cause string    `json:"cause"`         // "slot" for its settings, "client" for the client that has created the key, "import" or "restore"
	By    string    `json:"by"`            // who has changed the settings, or imported or restored the key, or the client
	Time  time.Time `json:"time,omitzero"` // when it was stored

	Tokens int  `json:"tokens"`           // the least number of tokens that must have the key
	Backup bool `json:"backup,omitempty"` // a backup on another machine must have the key

	Begun bool `json:"begun,omitempty"` // a copy is or was non-extractable, so a change of settings does not withdraw the order
}

// CannotSeal reports whether the keys on a token stay extractable despite an order. Devices that copy keys under their owner's wrapping
// key do not allow the change, and other modules do not enforce it.
func (s Seat) CannotSeal() bool { return s.NoSeal || s.Family != "" }

// UnableToSeal returns the participating nodes whose tokens cannot seal keys, in order. It includes tokens that wait for admission.
func (s Slot) UnableToSeal() []string {
	return slices.DeleteFunc(sorted(s.Seats), func(node string) bool { return !s.Seats[node].CannotSeal() || !s.Sync.Takes(node) })
}

// SealOrderOf returns the order to seal a key. It includes one that is not stored yet, as during an upgrade.
func SealOrderOf(s *State, label string, key Held) (order SealOrder, ordered bool) {
	sync := s.Labeled(label).Sync
	bySetting := sync.Seal && sync.Moves(key)
	name := destructionName(label, key.Fingerprint)
	order = s.Seals[name]

	unmet := s.Unmet[name]
	exposed := unmet.Promised && unmet.Sealable && s.exposed(label, key)

	switch {
	case order.Cause == SealForRestore:
	case order.Cause == SealForClient && (exposed || !unmet.Promised): // an order from before ProtocolPromises has no promise
	case order.Cause == SealForClient && (order.Begun || s.hasSealedCopy(label, key.Fingerprint)):
	case order.Cause == SealForImport && (exposed || !s.hasExtractableCopy(label, key.Fingerprint)): // Begun is always set for these
	case key.Extractable && exposed && unmet.ImportedBy != "":
		order = SealOrder{Slot: label, Key: key.Fingerprint, Cause: SealForImport, By: unmet.ImportedBy, Tokens: 2, Begun: order.Begun}
	case key.Extractable && (exposed || s.sealRequested(label, key.Fingerprint)):
		client := Actor{Kind: ByClient, Name: unmet.Client}
		order = SealOrder{Slot: label, Key: key.Fingerprint, Cause: SealForClient, By: client.String(), Tokens: 2, Begun: order.Begun}
	case order.Cause == SealForSlot && (bySetting || order.Begun):
	case key.Extractable && bySetting:
		order = SealOrder{Slot: label, Key: key.Fingerprint, Cause: SealForSlot, By: sync.By, Tokens: 2}
	default:
		return SealOrder{}, false
	}

	order.Backup = !bySetting || sync.BackupFirst // only the slot's settings can do without a backup
	return order, true
}

// MayHaveSealOrders is a quick test that is false for most slots, and true for each in which SealOrderOf finds an order.
func MayHaveSealOrders(s *State, label string) bool {
	if s.Labeled(label).Sync.Seal || s.mayHaveExposedPromises(label) {
		return true
	}

	for _, c := range s.SigningClients {
		if c.sealsIn(label) {
			return true
		}
	}

	for _, order := range s.Seals {
		if order.Slot == label {
			return true
		}
	}
	return false
}

// trackSeals stores the orders that a command has caused, and drops those that it has withdrawn.
func (s *State) trackSeals(before *State, cmd Command, m Meta) {
	s.recallDeliveries(before)

	_, upgrades := cmd.(*SetNode)
	if s.replays(sealOrdersUnrecorded) {
		return
	}
	first := before.replays(sealOrdersUnrecorded)
	if first && !upgrades { // see trackKeys
		return
	}

	if act, begins := cmd.(*BeginAct); begins {
		s.promiseOriginal(act, m)
	}
	if report, reports := cmd.(*ReportKeys); reports {
		s.inheritPromises(report, m.Node)
		s.storeSeals(s, report.Slot, report.Put, m)
	}
	if unmet, reports := cmd.(*ReportUnmet); reports {
		s.storeSeals(s, unmet.Slot, []Held{s.LastKnown(unmet.Slot, m.Node, unmet.Key)}, m)
	}
	if set, sets := cmd.(*SetSync); sets {
		s.storeSealsOfSlot(before, set.Slot, m)
		s.withdrawSeals(set.Slot, set.KeepExtractable.Items())
		s.storeSealsOfSlot(s, set.Slot, m)
	}

	if !cow.Same(before.SigningClients, s.SigningClients) {
		s.trackSealingClients(before, m)
	}

	if first { // the keys that wait get their orders
		for _, label := range sorted(s.Slots) {
			s.storeSealsOfSlot(s, label, m)
		}
	}

	if s.Protocol() < ProtocolPromises {
		return
	}

	if !cow.Same(before.Slots, s.Slots) || !cow.Same(before.Apps, s.Apps) {
		s.trackKnownCodes(before, m)
	}
	if _, reports := cmd.(*ReportSeat); reports || upgrades { // a report also follows a restore, and the removal of the last older node
		s.retireSealRight(m)
	}
}

// trackKnownCodes updates the orders in the slots whose codes have become known or secret.
func (s *State) trackKnownCodes(before *State, m Meta) {
	if len(s.Unmet) == 0 {
		return
	}

	for _, label := range sorted(s.Slots) {
		if !maps.Equal(before.knownCodes(label), s.knownCodes(label)) {
			s.storeSealsOfSlot(s, label, m)
		}
	}
}

// storeSealsOfSlot is storeSeals for each key of a slot that has an order or an extractable copy.
func (s *State) storeSealsOfSlot(from *State, label string, m Meta) {
	if !MayHaveSealOrders(from, label) {
		return
	}

	keys := map[string]Held{}
	for _, node := range sorted(from.Keys[label]) {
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
	s.storeSeals(from, label, slices.Collect(maps.Values(keys)), m)
}

// storeSeals stores in s what SealOrderOf says about some keys in the state from.
func (s *State) storeSeals(from *State, label string, keys []Held, m Meta) {
	changes := map[string]SealOrder{} // the zero value stands for no order
	for _, key := range keys {
		name := destructionName(label, key.Fingerprint)
		order, ordered := SealOrderOf(from, label, key)
		if ordered && order.Time.IsZero() {
			order.Time = m.Time
		}
		if ordered && !order.Begun {
			order.Begun = from.hasSealedCopy(label, key.Fingerprint)
		}
		if order != s.Seals[name] {
			changes[name] = order
		}
	}
	s.putSeals(changes)
}

// putSeals replaces orders by their names. The zero value removes one.
func (s *State) putSeals(changes map[string]SealOrder) {
	if len(changes) == 0 {
		return
	}

	orders := make(map[string]SealOrder, len(s.Seals)+len(changes))
	maps.Copy(orders, s.Seals)
	maps.Copy(orders, changes)
	crowded := len(orders) > max(keptSeals, len(s.Seals))
	maps.DeleteFunc(orders, func(name string, o SealOrder) bool {
		_, changed := changes[name]
		return o.Key == "" || (crowded && !changed && !s.remembersKey(o.Slot, o.Key))
	})
	s.Seals = orNil(orders)
}

// remembersKey reports whether a key is on a token, or the cluster knows it as one that could be restored.
func (s *State) remembersKey(label, fp string) bool {
	if s.knowsKey(label, fp) {
		return true
	}

	_, absent := s.AbsentKey(label, fp)
	_, lost := s.lostSlot(label).Keys[fp]
	_, removed := s.Labeled(label).Former.Keys[fp]
	return absent || lost || removed
}

// withdrawSeals ends the orders for some keys, and their clients' requests, which would renew them.
func (s *State) withdrawSeals(label string, prints []string) {
	changes := map[string]SealOrder{}
	for _, fp := range prints {
		changes[destructionName(label, fp)] = SealOrder{}
		s.neverSeal(label, fp)
		s.withdrawPromise(label, fp)
	}
	s.putSeals(changes)
}

// hasSealedCopy reports whether a node has a non-extractable copy of a key.
func (s *State) hasSealedCopy(label, fp string) bool {
	for _, inv := range s.Keys[label] {
		if h, has := inv.List().Lookup(fp); has && !h.Extractable {
			return true
		}
	}
	return false
}

// WasSealed reports whether a key gets an order if it is restored: its sealing has begun, it has no extractable copy, or it was not
// extractable when its last copy went.
func WasSealed(s *State, label, fp string) bool {
	if order := s.Seals[destructionName(label, fp)]; order.Begun {
		return true
	}

	holders := s.holdersOf(label, fp)
	if len(holders) == 0 {
		last, absent := s.AbsentKey(label, fp)
		return absent && !last.Extractable
	}
	return !slices.ContainsFunc(holders, func(node string) bool { return s.Keys[label][node].List().Get(fp).Extractable })
}

// Requested reports whether an order is for a key that its program has created as non-extractable.
func (o SealOrder) Requested() bool { return o.Cause == SealForClient || o.Cause == SealForImport }

// sealedForClient reports whether a key is to be sealed because its program has asked for that.
func (s *State) sealedForClient(label, fp string) bool {
	return s.Seals[destructionName(label, fp)].Requested() || s.sealRequested(label, fp)
}

// orderSealsAgain orders keys to be sealed once they are restored. One token suffices, because the cluster may have no other any more.
func (s *State) orderSealsAgain(label string, prints []string, by string, now time.Time) {
	if s.replays(sealOrdersUnrecorded) {
		return
	}

	changes := map[string]SealOrder{}
	for _, fp := range prints {
		changes[destructionName(label, fp)] = SealOrder{Slot: label, Key: fp, Cause: SealForRestore, By: by, Time: now, Tokens: 1, Backup: true, Begun: true}
	}
	s.putSeals(changes)
}

// orderLostSeals is orderSealsAgain for the keys of a lost cluster that are newly known to have been sealed.
func (s *State) orderLostSeals(label string, was, is map[string]LostKey) {
	prints := slices.DeleteFunc(sorted(is), func(fp string) bool { return !is[fp].Sealed || was[fp].Sealed })
	s.orderSealsAgain(label, prints, s.Backup.After.By, s.Backup.After.Time)
}
