package state

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file decides which keys a signing client can use. A client names its keys by label, ID or fingerprint, so that a program can
// replace a key under one label. Grants resolve these names to fingerprints. If an existing key later gets such a name, the client gains
// access to it, and the policies on that access apply.

// KeyFacts holds the properties of a key that decide which signing clients may use it.
type KeyFacts struct {
	Names []string   // its fingerprint, and its labels and IDs on all nodes
	Kinds []string   // its purposes; several if an act does not specify one
	Like  model.Held // its class and type, if they are known
}

// KeyFacts collects the names, the purpose and the type of a key in a current or removed slot.
func (s *State) KeyFacts(slot model.Slot, fp string) KeyFacts {
	if !s.IsCurrent(slot) {
		return KeyFacts{Names: []string{fp, slot.Removed.Keys[fp].Label}, Kinds: []string{KindOfUse(s.UseIn(slot, fp))}}
	}
	k := KeyFacts{Names: []string{fp, slot.Removed.Keys[fp].Label}, Kinds: []string{s.KeyKind(slot.Label, fp)}}
	for _, inv := range s.Keys[slot.Label] {
		k.Names = append(k.Names, inv.List().Get(fp).Label, inv.List().Get(fp).ID)
		if s.Replays(earlier.SecretKeysGiveNoAccess) {
			continue
		}
		if h := inv.List().Get(fp); h.Class == model.SecretKey {
			k.Like = h // all nodes report the same family
		}
	}
	return k
}

// withRunningActs adds the names and purposes that running acts are about to give a key. Those acts were authorized before any client
// that is added while they run, so the check for the new client must include their results.
func (s *State) withRunningActs(k KeyFacts, slot, fp string) KeyFacts {
	for _, act := range s.Acts {
		if c := act.Changes; c.Key == fp && act.Object == "slot/"+slot {
			k.Names, k.Kinds = append(slices.Clip(k.Names), c.Names.Label, c.Names.ID), append(slices.Clip(k.Kinds), c.Use)
		}
	}
	return k
}

// SignsFor reports whether a signing client of a slot may use the key. A key without names matches any name.
func (k KeyFacts) SignsFor(c model.Client, slot model.Slot) bool {
	named := len(k.Names) == 0 || slices.ContainsFunc(k.Names, func(name string) bool { return c.HasKey(name, name) })
	return named && c.SeesType(k.Like) && slices.ContainsFunc(k.Kinds, func(kind string) bool {
		return slices.Contains(c.Uses, kind) && slot.Refuses(model.Actor{}, model.UsesOfKey(kind)...) == nil
	})
}

// WithClientKeys returns the grant of a signing client with Keys set to the keys that the client can use. Other grants stay unchanged.
func (s *State) WithClientKeys(g access.Grant) access.Grant {
	slot, there := s.Slots[g.Slot]
	if g.Way != access.Client || !there {
		return g
	}

	client := model.Client{Keys: g.KeyNames, Uses: g.Uses, Rights: g.Rights, OwnKeys: g.OwnKeys}
	if known := s.Clients[g.Name]; g.OwnKeys && known.Slot == g.Slot {
		client.Own = known.Own
	}

	reaches := map[string]bool{}
	for _, inv := range s.Keys[g.Slot] {
		for fp, h := range inv.List().All() {
			if _, seen := reaches[fp]; !seen && client.SeesType(h) {
				reaches[fp] = s.withRunningActs(s.KeyFacts(slot, fp), g.Slot, fp).SignsFor(client, slot)
			}
		}
	}

	g.Keys = slices.DeleteFunc(cow.SortedKeys(reaches), func(fp string) bool { return !reaches[fp] })
	return g
}

// ApprovedKeys returns the keys of a grant that an approval is bound to. A client that may use all keys is approved for future keys too,
// so keys that are created after the request are left out. Otherwise a request in a busy slot would always be outdated.
func (s *State) ApprovedKeys(g access.Grant, requested time.Time) []string {
	if s.Replays(earlier.ApprovalsIgnoreClientKeys) {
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

// KeyAccessAdded returns the signing clients that gain a key when its names or purposes change from before to after. The given limits are
// appended as further changes.
func (s *State) KeyAccessAdded(slot model.Slot, fp string, before, after KeyFacts, limits ...access.Grant) []access.Change {
	g := s.AccessInputs()
	changes := access.Widened(g.SignerGrants(slot, &before), append(model.GrantsInSlot(slot.Label, g.SignerGrants(slot, &after)), limits...))
	for i := range changes {
		changes[i].Key = fp
	}
	return changes
}

// Serves reports whether a client may use a key of its slot while it is open.
func (s *State) Serves(c model.Client, fp string) bool {
	slot, there := s.Slots[c.Slot]
	return there && !c.InDoubt() && s.KeyFacts(slot, fp).SignsFor(c, slot)
}

// AddOwnKey gives a client a key that it has created, if it has only such keys. Keys that are long gone make room.
func (s *State) AddOwnKey(name, slot, fp string) {
	c := s.Clients[name]
	if !c.OwnKeys || c.Slot != slot {
		return
	}

	c.Own = cow.With(c.Own, fp, true)
	if len(c.Own) > model.MaxKeys {
		maps.DeleteFunc(c.Own, func(own string, _ bool) bool { return own != fp && !s.KnowsKey(slot, own) })
	}
	s.Clients = cow.With(s.Clients, name, c)
}
