package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file decides which keys a signing client can use. A client names its keys by label, ID or fingerprint, so that a program can
// replace a key under one label. Grants resolve these names to fingerprints. If an existing key later gets such a name, the client gains
// access to it, and the policies on that access apply.

// keyFacts holds the properties of a key that decide which signing clients may use it.
type keyFacts struct {
	names []string // its fingerprint, and its labels and IDs on all nodes
	kinds []string // its purposes; several if an act does not specify one
	like  Held     // its class and type, if they are known
}

// keyFacts collects the names, the purpose and the type of a key in a current or removed slot.
func (s *State) keyFacts(slot Slot, fp string) keyFacts {
	if !s.isCurrent(slot) {
		return keyFacts{names: []string{fp, slot.Former.Keys[fp].Label}, kinds: []string{kindOfUse(s.useIn(slot, fp))}}
	}
	k := keyFacts{names: []string{fp, slot.Former.Keys[fp].Label}, kinds: []string{s.KeyKind(slot.Label, fp)}}
	for _, inv := range s.Keys[slot.Label] {
		k.names = append(k.names, inv.List().Get(fp).Label, inv.List().Get(fp).ID)
		if s.replays(secretKeysGiveNoAccess) {
			continue
		}
		if h := inv.List().Get(fp); h.Class == SecretKey {
			k.like = h // all nodes report the same family
		}
	}
	return k
}

// withRunningActs adds the names and purposes that running acts are about to give a key. Those acts were authorized before any client
// that is added while they run, so the check for the new client must include their results.
func (s *State) withRunningActs(k keyFacts, slot, fp string) keyFacts {
	for _, act := range s.Acts {
		if c := act.Changes; c.Key == fp && act.Object == "slot/"+slot {
			k.names, k.kinds = append(slices.Clip(k.names), c.Names.Label, c.Names.ID), append(slices.Clip(k.kinds), c.Use)
		}
	}
	return k
}

// signsFor reports whether a signing client of a slot may use the key. A key without names matches any name.
func (k keyFacts) signsFor(c SigningClient, slot Slot) bool {
	named := len(c.Keys) == 0 || len(k.names) == 0 || slices.ContainsFunc(c.Keys, func(name string) bool { return slices.Contains(k.names, name) })
	return named && c.SeesType(k.like) && slices.ContainsFunc(k.kinds, func(kind string) bool {
		return slices.Contains(c.Uses, kind) && slot.Refuses(Actor{}, UsesOfKey(kind)...) == nil
	})
}

// withClientKeys returns the grant of a signing client with Keys set to the keys that the client can use. Other grants stay unchanged.
func (s *State) withClientKeys(g access.Grant) access.Grant {
	slot, there := s.Slots[g.Slot]
	if g.Way != access.Client || !there {
		return g
	}

	client := SigningClient{Keys: g.KeyNames, Uses: g.Uses, Rights: g.Rights}
	reaches := map[string]bool{}
	for _, inv := range s.Keys[g.Slot] {
		for fp, h := range inv.List().All() {
			if _, seen := reaches[fp]; !seen && client.SeesType(h) {
				reaches[fp] = s.withRunningActs(s.keyFacts(slot, fp), g.Slot, fp).signsFor(client, slot)
			}
		}
	}

	g.Keys = slices.DeleteFunc(sorted(reaches), func(fp string) bool { return !reaches[fp] })
	return g
}

// approvedKeys returns the keys of a grant that an approval is bound to. A client that may use all keys is approved for future keys too,
// so keys that are created after the request are left out. Otherwise a request in a busy slot would always be outdated.
func (s *State) approvedKeys(g access.Grant, requested time.Time) []string {
	if s.replays(approvalsIgnoreClientKeys) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(g.Keys), func(fp string) bool {
		for _, inv := range s.Keys[g.Slot] {
			if h, has := inv.List().Lookup(fp); has && h.Since.Before(requested) {
				return false
			}
		}
		return len(g.KeyNames) == 0
	})
}

// namedClientKeys returns the keys that a command gives to a signing client which is limited to named keys. The request for approval
// records them.
func (s *State) namedClientKeys(cmd Command, m Meta) []string {
	if s.replays(approvalsIgnoreClientKeys) {
		return nil
	}
	for _, c := range s.gains(cmd, m) {
		if len(c.KeyNames) > 0 && len(c.Keys) > 0 {
			return c.Keys[:min(len(c.Keys), 2*maxClientKeys)] // many keys can share a label
		}
	}
	return nil
}

// keyAccessAdded returns the signing clients that gain a key when its names or purposes change from before to after. The given limits are
// appended as further changes.
func (s *State) keyAccessAdded(slot Slot, fp string, before, after keyFacts, limits ...access.Grant) []access.Change {
	g := s.accessInputs()
	changes := access.Widened(g.signerGrants(slot, &before), append(inSlot(slot.Label, g.signerGrants(slot, &after)), limits...))
	for i := range changes {
		changes[i].Key = fp
	}
	return changes
}

// returningKeyAccess returns the signing clients that gain a key which an act brings back from a backup or from escrow. The key may
// return under an earlier name, or under a label that another key has now.
func (c *BeginAct) returningKeyAccess(s *State, slot Slot) (changes []access.Change) {
	if s.replays(approvalsIgnoreClientKeys) {
		return nil
	}
	if c.Act != backupRestore && c.Act != escrowRecover {
		return nil
	}

	for _, k := range c.Keys.Items() {
		last, absent := s.AbsentKey(slot.Label, k.Fingerprint)
		if !absent && !s.listsKey(slot.Label, k.Fingerprint) {
			continue
		}
		before := s.keyFacts(slot, k.Fingerprint)
		before.names = append(before.names, last.Label, last.ID)
		if absent && s.hasLabel(slot.Label, k.Label) { // clients with that label may have been approved for the other key only
			before.names = slices.DeleteFunc(before.names, func(name string) bool { return name == k.Label })
		}
		after := keyFacts{append(slices.Clip(before.names), k.Label, k.ID), before.kinds, before.like}
		changes = append(changes, s.keyAccessAdded(slot, k.Fingerprint, before, after)...)
	}

	return changes
}

// hasLabel reports whether a key of a slot has a label, and is not being destroyed.
func (s *State) hasLabel(slot, label string) bool {
	for _, inv := range s.Keys[slot] {
		for fp, h := range inv.List().All() {
			if h.Label != label {
				continue
			}
			if _, ordered := s.Destruction(slot, fp); !ordered {
				return true
			}
		}
	}
	return false
}

// Serves reports whether a client may use a key of its slot while it is open.
func (s *State) Serves(c SigningClient, fp string) bool {
	slot, there := s.Slots[c.Slot]
	return there && !c.InDoubt() && s.keyFacts(slot, fp).signsFor(c, slot)
}
