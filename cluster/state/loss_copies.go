package state

import (
	"slices"
	"sync"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file rates how well a key can still be reached: on tokens that work and that enough people can activate, or in backups that can
// still be opened. The check for losses (rules.CheckLosses), previews and alerts all use this one rating.

// Copies says how the keys of a slot can still be reached. A removal of a key or token counts as done as soon as it has begun.
type Copies struct {
	s       *State
	slot    string
	Tokens  map[string]model.Availability // by node
	same    func() map[string][]string    // Slot.SameTokens, computed on first use
	alike   func() map[string][]string    // Slot.Lookalikes, likewise
	Backups func() []model.BackedUp       // State.UsableBackups, computed on first use
	carried func() []model.CarriedBackup  // State.usableCarried, likewise
}

// Copies returns the copies in a slot. The State does not know which nodes are offline, so the caller names them. Their tokens count as
// failed.
func (s *State) Copies(label string, offline ...string) Copies {
	slot := s.Slots[label]
	c := Copies{s: s, slot: label, Tokens: make(map[string]model.Availability, len(slot.Seats)), same: sync.OnceValue(slot.SameTokens),
		alike:   sync.OnceValue(slot.Lookalikes),
		Backups: sync.OnceValue(func() []model.BackedUp { return s.UsableBackups(label) }),
		carried: sync.OnceValue(func() []model.CarriedBackup { return s.usableCarried(label) })}
	for node, seat := range slot.Seats {
		c.Tokens[node] = s.tokenAvailability(slot, seat)
		if slices.Contains(offline, node) {
			c.Tokens[node] = min(c.Tokens[node], model.Stranded)
		}
	}

	for _, act := range s.Acts {
		if act.Act == model.ActSeatRemove && act.Object == "slot/"+label {
			delete(c.Tokens, act.Node)
		}
	}
	return c
}

// tokenAvailability rates a token by whether it works and, in shared mode, by whether its custodians can activate it.
func (s *State) tokenAvailability(slot model.Slot, seat model.Seat) model.Availability {
	a := model.Usable
	if seat.State == model.Broken || seat.NoToken || (seat.CodeRefused && seat.Mode == model.Generated) {
		a = model.Stranded
	}
	if seat.Mode == model.Shared {
		p, _ := slot.Generation(seat.Generation)
		a = min(a, s.Whole().SplitAvailability(slot.Label, p))
	}
	return a
}

// SplitAvailability says whether enough custodians can give their shares. A custodian with a temporary password counts, because that only
// delays them.
func (s *State) SplitAvailability(slot string, p model.Split) model.Availability {
	kept := 0 // shares that their custodians can still decrypt
	able := 0 // those of them whose custodians may also activate the slot
	g := model.Permissions[model.MayActivate]
	for _, share := range p.Shares {
		if len(s.CardsOf(share)) == 0 && !s.Custodians[share.Account].Opens(share) {
			continue
		}
		kept++
		a := s.Accounts[share.Account]
		if !a.Disabled && slices.ContainsFunc(a.Roles, func(r model.RoleGrant) bool { return slices.Contains(g.Whose(), r.Role) && s.covers(r, g, slot) }) {
			able++
		}
	}

	switch {
	case kept < max(1, p.Threshold):
		return model.Unreachable
	case able < p.Threshold:
		return model.LockedOut
	}
	return model.Usable
}

// Unusable returns the nodes whose token in the slot is not usable, sorted.
func (c Copies) Unusable() []string {
	return slices.DeleteFunc(cow.SortedKeys(c.s.Slots[c.slot].Seats), func(node string) bool { return c.Tokens[node] == model.Usable })
}

// Usable reports whether a node has a key on a usable token, and no removal of that copy has begun.
func (c Copies) Usable(node, fp string) bool { return c.on(node, fp) == model.Usable }

// Others returns the other nodes with a usable copy of the key that a node holds, sorted.
func (c Copies) Others(node string, key model.Held) []string {
	nodes := []string{}
	for other := range c.Tokens {
		if other != node && c.SameKey(node, key, other) && c.Usable(other, key.Fingerprint) {
			nodes = append(nodes, other)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// SameKey reports whether the node other lists the key that node holds. If only its names identify the key, equal fingerprints prove
// nothing, so both nodes must also share one token.
func (c Copies) SameKey(node string, key model.Held, other string) bool {
	theirs, has := c.s.Keys[c.slot][other].List().Lookup(key.Fingerprint)
	return has && (other == node || (key.Identified() && theirs.Identified()) || slices.Contains(c.same()[node], other))
}

// on returns the availability of a key on one node. If nodes share a token, the node may still list a key that was removed through one of
// the others. Such a key is unreachable.
func (c Copies) on(node, fp string) model.Availability {
	held := c.s.Keys[c.slot]
	key, has := held[node].List().Lookup(fp)
	removedBy := func(other string) bool {
		gone, reported := held[other].Gone[fp]
		return held[other].Removing[fp] != "" || (reported && !gone.At.Before(key.Since))
	}
	if !has || held[node].Removing[fp] != "" || slices.ContainsFunc(c.same()[node], removedBy) {
		return model.Unreachable
	}

	// A lookalike may be this very token. Once the removal there has ended, this node's own listing shows whether it was.
	removing := func(other string) bool { return held[other].Removing[fp] != "" }
	if !c.s.Replays(earlier.LookalikesCountAsCopies) {
		if slices.ContainsFunc(c.alike()[node], removing) {
			return model.Unreachable
		}
	}
	return c.Tokens[node]
}

// Best returns the availability of a key on the nodes for which holds is true, and in backups.
func (c Copies) Best(fp string, holds func(node string) bool) (a model.Availability) {
	for node := range c.Tokens {
		if holds(node) {
			if a = max(a, c.on(node, fp)); a == model.Usable {
				return a
			}
		}
	}

	id := model.MarkID(fp)
	for _, b := range c.Backups() {
		for _, f := range b.Files {
			if _, has := id.Find(f.Keys); has && BackupCounts(c.s.Tested(c.slot, fp), c.s, b.Node, f.Index) {
				a = max(a, c.ofBackup(f))
			}
		}
	}
	return a
}

// ofBackup returns the availability of a key in a backup. If the backup needs a wrapping key that no usable token has, the key depends on
// shares that Keyferry has never seen.
func (c Copies) ofBackup(f model.StoredBackup) model.Availability {
	proves := func(node string) bool {
		return c.Tokens[node] == model.Usable && c.s.Slots[c.slot].HasWrappingKey(node)
	}
	if f.Under == "" || slices.ContainsFunc(cow.SortedKeys(c.Tokens), proves) {
		return model.Restorable
	}
	return model.LockedOut
}
