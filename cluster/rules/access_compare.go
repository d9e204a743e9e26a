package rules

import (
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file finds the access that a command adds, by comparing the grants (../state/access_grants.go) of two States. Most commands
// change few grants or none, so the comparison skips the inputs that are the same in both.

// CompareAccess returns the access that is wider in after than in before.
func CompareAccess(before, after *state.State) []access.Change {
	return slices.Concat(compareSlots(before, after), compareTrust(before, after), compareSeals(before, after))
}

// compareTrust returns the nodes that trust further nodes, for each slot in which they have a token.
func compareTrust(before, after *state.State) (changes []access.Change) {
	_, is := changedEntries(before.Trust, after.Trust, sameEdges)
	for _, node := range cow.SortedKeys(is) {
		added := slices.DeleteFunc(after.TrustedBy(node), func(trusted string) bool { return before.Trusts(node, trusted) })
		if len(added) == 0 {
			continue
		}

		for _, label := range cow.SortedKeys(after.Slots) {
			if _, seated := after.Slots[label].Seats[node]; seated {
				changes = append(changes, access.Change{Grant: access.Grant{Way: access.Trust, Slot: label, Node: node, Members: added}})
			}
		}
	}
	return changes
}

// compareSeals returns the keys that lose their order to become non-extractable, or the promise of such an order.
func compareSeals(before, after *state.State) (changes []access.Change) {
	if cow.Same(before.Seals, after.Seals) && cow.Same(before.Unmet, after.Unmet) {
		return nil
	}

	add := func(why, label, fp string) {
		i := slices.IndexFunc(changes, func(c access.Change) bool { return c.Name == why && c.Slot == label })
		if i < 0 {
			i = len(changes)
			changes = append(changes, access.Change{Grant: access.Grant{Way: access.Extractable, Name: why, Slot: label}})
		}
		changes[i].Keys = append(changes[i].Keys, fp)
	}

	unordered := map[string]bool{}
	for _, name := range cow.SortedKeys(before.Seals) {
		order := before.Seals[name]
		if _, stays := after.Seals[name]; !stays && after.StaysExtractable(order.Slot, order.Key) {
			unordered[name] = true
			add(access.OrderWithdrawn, order.Slot, order.Key)
		}
	}

	for _, name := range cow.SortedKeys(before.Unmet) {
		was := before.Unmet[name]
		is, remembered := after.Unmet[name] // a record is dropped only with its key
		if remembered && was.Promised && !is.Promised && !unordered[name] {
			add(access.PromiseWithdrawn, was.Slot, was.Key)
		}
	}
	return changes
}

// compareSlots compares the grants, slot by slot. It derives only those that can differ.
func compareSlots(before, after *state.State) (changes []access.Change) {
	was := before.AccessInputs()
	is := after.AccessInputs()
	wasChanged, isChanged := changedAccessInputs(was, is)
	sameTrust := len(isChanged.Trust) == 0
	wasHolders := wasChanged
	wasHolders.Trust = isChanged.Trust
	sameHolders := reflect.DeepEqual(wasHolders, isChanged)
	if sameTrust && sameHolders && cow.Same(before.Slots, after.Slots) {
		return nil
	}

	for _, label := range after.GuardedLabels() {
		old := before.Slots[label]
		slot := after.Slots[label]
		if old.Label != slot.Label { // the slot is only in one of the States
			continue
		}

		oldTerms := old.Terms(label)
		terms := slot.Terms(label)
		same := reflect.DeepEqual(old, slot)
		switch {
		// Changed settings of the slot can affect all people and programs.
		case !same && !reflect.DeepEqual(oldTerms, terms):
			changes = append(changes, access.Widened(was.HolderGrants(oldTerms, nil), is.HolderGrants(terms, nil))...)
		// Otherwise only the accounts, applications and clients that have changed need to be compared.
		case !sameHolders:
			changes = append(changes, access.Widened(wasChanged.HolderGrants(terms, nil), isChanged.HolderGrants(terms, nil))...)
		}

		switch {
		case !same:
			changes = append(changes, access.Widened(was.PlaceGrants(old), is.PlaceGrants(slot))...)
		case !sameTrust:
			changes = append(changes, access.Widened(wasChanged.CopyGrants(slot), isChanged.CopyGrants(slot))...)
		}
	}

	return changes
}

// changedAccessInputs returns both inputs without the accounts, applications, clients and trust relations that are the same in both.
func changedAccessInputs(was, is state.AccessInputs) (state.AccessInputs, state.AccessInputs) {
	if cow.Same(was.Policies, is.Policies) { // policies affect every account
		was.Accounts, is.Accounts = changedEntries(was.Accounts, is.Accounts, func(a, b model.Account) bool {
			return a.Disabled == b.Disabled && slices.EqualFunc(a.Roles, b.Roles, state.SameGrant) && reflect.DeepEqual(a.APITokens, b.APITokens)
		})
	}
	was.Apps, is.Apps = changedEntries(was.Apps, is.Apps, func(a, b model.App) bool { return reflect.DeepEqual(a, b) })
	was.Clients, is.Clients = changedEntries(was.Clients, is.Clients, func(a, b model.Client) bool { return reflect.DeepEqual(a, b) })
	was.Trust, is.Trust = changedEntries(was.Trust, is.Trust, sameEdges)
	return was, is
}

// sameEdges reports whether two States share the edges of a node.
func sameEdges(a, b []model.Edge) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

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
