package fsm

import (
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file finds the access that a command adds, by comparing the grants (access_grants.go) of two States. Most commands change few
// grants or none, so the comparison skips the inputs that are the same in both.

// compareAccess returns the access that is wider in after than in before, slot by slot. It derives only the grants that can differ.
func compareAccess(before, after *State) (changes []access.Change) {
	was := before.accessInputs()
	is := after.accessInputs()
	wasChanged, isChanged := changedAccessInputs(was, is)
	sameTrust := len(isChanged.trust) == 0
	wasHolders := wasChanged
	wasHolders.trust = isChanged.trust
	sameHolders := reflect.DeepEqual(wasHolders, isChanged)
	if sameTrust && sameHolders && cow.Same(before.Slots, after.Slots) {
		return nil
	}

	for _, label := range after.guardedLabels() {
		old := before.Slots[label]
		slot := after.Slots[label]
		if old.Label != slot.Label { // the slot is only in one of the States
			continue
		}

		oldTerms := old.terms(label)
		terms := slot.terms(label)
		same := reflect.DeepEqual(old, slot)
		switch {
		// Changed settings of the slot can affect all people and programs.
		case !same && !reflect.DeepEqual(oldTerms, terms):
			changes = append(changes, access.Widened(was.holderGrants(oldTerms, nil), is.holderGrants(terms, nil))...)
		// Otherwise only the accounts, applications and clients that have changed need to be compared.
		case !sameHolders:
			changes = append(changes, access.Widened(wasChanged.holderGrants(terms, nil), isChanged.holderGrants(terms, nil))...)
		}

		switch {
		case !same:
			changes = append(changes, access.Widened(was.placeGrants(old), is.placeGrants(slot))...)
		case !sameTrust:
			changes = append(changes, access.Widened(wasChanged.copyGrants(slot), isChanged.copyGrants(slot))...)
		}
	}

	return changes
}

// terms returns a copy of the slot with the given label, and with only the fields that holderGrants reads.
func (s Slot) terms(label string) Slot {
	return Slot{Label: label, Partition: s.Partition, Sync: s.Sync, Isolated: s.Isolated, Policies: s.Policies, Domain: s.Domain, WrappingKeys: s.WrappingKeys}
}

// changedAccessInputs returns both inputs without the accounts, applications, clients and trust relations that are the same in both.
func changedAccessInputs(was, is accessInputs) (accessInputs, accessInputs) {
	if cow.Same(was.policies, is.policies) { // policies affect every account
		was.accounts, is.accounts = changedEntries(was.accounts, is.accounts, func(a, b Account) bool {
			return a.Disabled == b.Disabled && slices.EqualFunc(a.Roles, b.Roles, sameGrant) && reflect.DeepEqual(a.APITokens, b.APITokens)
		})
	}
	was.apps, is.apps = changedEntries(was.apps, is.apps, func(a, b App) bool { return reflect.DeepEqual(a, b) })
	was.clients, is.clients = changedEntries(was.clients, is.clients, func(a, b SigningClient) bool { return reflect.DeepEqual(a, b) })
	was.trust, is.trust = changedEntries(was.trust, is.trust, func(a, b []Edge) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) })
	return was, is
}

// changedEntries returns the old and new values of the entries that are new or changed in after.
func changedEntries[V any](before, after map[string]V, same func(a, b V) bool) (was, is map[string]V) {
	if cow.Same(before, after) {
		return nil, nil
	}

	was = map[string]V{}
	is = map[string]V{}
	for name, v := range after {
		old, there := before[name]
		if there && same(old, v) {
			continue
		}
		is[name] = v
		if there {
			was[name] = old
		}
	}

	return was, is
}

// guardedLabels returns the labels for which access is compared: those of all slots, those that applications name for future slots, and
// "", which stands for any other label.
func (s *State) guardedLabels() []string {
	list := append(sorted(s.Slots), "")
	for _, a := range s.Apps {
		list = append(list, a.Slots...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}
