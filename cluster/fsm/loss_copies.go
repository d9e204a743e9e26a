package fsm

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"slices"
	"strings"
	"sync"
)

// This file rates how well a key can still be reached: on tokens that work and that enough people can activate, or in backups that can
// still be opened. The check for losses (loss_compare.go), previews and alerts all use this one rating.

// An availability says how a key, or the keys of a token, can still be reached. More is better.
type availability int

const (
	unreachable availability = iota
	lockedOut                // too few custodians may activate its token; or only the shares of a wrapping key open its backup
	stranded                 // its token has failed, but may be repaired
	restorable               // a backup or escrow has it
	usable                   // it is on a working token that enough people can activate
)

// Copies says how the keys of a slot can still be reached. A removal of a key or token counts as done as soon as it has begun.
type Copies struct {
	s       *State
	slot    string
	tokens  map[string]availability    // by node
	same    func() map[string][]string // Slot.SameTokens, computed on first use
	alike   func() map[string][]string // Slot.Lookalikes, likewise
	backups func() []BackedUp          // State.UsableBackups, computed on first use
	carried func() []CarriedBackup     // State.usableCarried, likewise
}

// Copies returns the copies in a slot. The State does not know which nodes are offline, so the caller names them. Their tokens count as
// failed.
func (s *State) Copies(label string, offline ...string) Copies {
	slot := s.Slots[label]
	c := Copies{s: s, slot: label, tokens: make(map[string]availability, len(slot.Seats)), same: sync.OnceValue(slot.SameTokens),
		alike:   sync.OnceValue(slot.Lookalikes),
		backups: sync.OnceValue(func() []BackedUp { return s.UsableBackups(label) }),
		carried: sync.OnceValue(func() []CarriedBackup { return s.usableCarried(label) })}
	for node, seat := range slot.Seats {
		c.tokens[node] = s.tokenAvailability(slot, seat)
		if slices.Contains(offline, node) {
			c.tokens[node] = min(c.tokens[node], stranded)
		}
	}

	for _, act := range s.Acts {
		if act.Act == seatRemove && act.Object == "slot/"+label {
			delete(c.tokens, act.Node)
		}
	}
	return c
}

// tokenAvailability rates a token by whether it works and, in shared mode, by whether its custodians can activate it.
func (s *State) tokenAvailability(slot Slot, seat Seat) availability {
	a := usable
	if seat.State == Broken || seat.NoToken || (seat.CodeRefused && seat.Mode == Generated) {
		a = stranded
	}
	if seat.Mode == Shared {
		p, _ := slot.Generation(seat.Generation)
		a = min(a, s.Whole().splitAvailability(slot.Label, p))
	}
	return a
}

// splitAvailability says whether enough custodians can give their shares. A custodian with a temporary password counts, because that only
// delays them.
func (s *State) splitAvailability(slot string, p Split) availability {
	kept := 0 // shares that their custodians can still decrypt
	able := 0 // those of them whose custodians may also activate the slot
	g := grants[MayActivate]
	for _, share := range p.Shares {
		if len(s.CardsOf(share)) == 0 && !s.Custodians[share.Account].opens(share) {
			continue
		}
		kept++
		a := s.Accounts[share.Account]
		if !a.Disabled && slices.ContainsFunc(a.Roles, func(r RoleGrant) bool { return slices.Contains(g.whose(), r.Role) && s.covers(r, g, slot) }) {
			able++
		}
	}

	switch {
	case kept < max(1, p.Threshold):
		return unreachable
	case able < p.Threshold:
		return lockedOut
	}
	return usable
}

// Unusable returns the nodes whose token in the slot is not usable, sorted.
func (c Copies) Unusable() []string {
	return slices.DeleteFunc(sorted(c.s.Slots[c.slot].Seats), func(node string) bool { return c.tokens[node] == usable })
}

// Usable reports whether a node has a key on a usable token, and no removal of that copy has begun.
func (c Copies) Usable(node, fp string) bool { return c.on(node, fp) == usable }

// Others returns the other nodes with a usable copy of the key that a node holds, sorted.
func (c Copies) Others(node string, key Held) []string {
	nodes := []string{}
	for other := range c.tokens {
		if other != node && c.sameKey(node, key, other) && c.Usable(other, key.Fingerprint) {
			nodes = append(nodes, other)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// sameKey reports whether the node other lists the key that node holds. If only its names identify the key, equal fingerprints prove
// nothing, so both nodes must also share one token.
func (c Copies) sameKey(node string, key Held, other string) bool {
	theirs, has := c.s.Keys[c.slot][other].List().Lookup(key.Fingerprint)
	return has && (other == node || (key.Identified() && theirs.Identified()) || slices.Contains(c.same()[node], other))
}

// on returns the availability of a key on one node. If nodes share a token, the node may still list a key that was removed through one of
// the others. Such a key is unreachable.
func (c Copies) on(node, fp string) availability {
	held := c.s.Keys[c.slot]
	key, has := held[node].List().Lookup(fp)
	removedBy := func(other string) bool {
		gone, reported := held[other].Gone[fp]
		return held[other].Removing[fp] != "" || (reported && !gone.At.Before(key.Since))
	}
	if !has || held[node].Removing[fp] != "" || slices.ContainsFunc(c.same()[node], removedBy) {
		return unreachable
	}

	// A lookalike may be this very token. Once the removal there has ended, this node's own listing shows whether it was.
	removing := func(other string) bool { return held[other].Removing[fp] != "" }
	if !c.s.replays(lookalikesCountAsCopies) {
		if slices.ContainsFunc(c.alike()[node], removing) {
			return unreachable
		}
	}
	return c.tokens[node]
}

// best returns the availability of a key on the nodes for which holds is true, and in backups.
func (c Copies) best(fp string, holds func(node string) bool) (a availability) {
	for node := range c.tokens {
		if holds(node) {
			if a = max(a, c.on(node, fp)); a == usable {
				return a
			}
		}
	}

	id := MarkID(fp)
	for _, b := range c.backups() {
		for _, f := range b.Files {
			if _, has := id.Find(f.Keys); has && c.s.Tested(c.slot, fp).Counts(c.s, b.Node, f.Index) {
				a = max(a, c.ofBackup(f))
			}
		}
	}
	return a
}

// SameTokens maps each node that shares its token to the sorted nodes that see it, itself included. Keyferry puts one transport key
// on each token, so nodes that state the same one see the same token.
func (s Slot) SameTokens() map[string][]string {
	if len(s.Seats) < 2 {
		return nil
	}

	by := make(map[string][]string, len(s.Seats))
	serials := map[string]string{}
	for _, node := range sorted(s.Seats) {
		seat := s.Seats[node]
		key := seat.tokenMark()
		// The device may not accept a transport key, so in this mode equal serial numbers also mean one token.
		if s.Sync.Mode == ByDevice {
			serials[seat.Serial] = cmp.Or(serials[seat.Serial], key, "serial number "+seat.Serial)
			key = serials[seat.Serial]
		}
		by[key] = append(by[key], node)
	}

	same := map[string][]string{}
	for key, nodes := range by {
		for _, node := range nodes {
			if key != "" && len(nodes) > 1 {
				same[node] = nodes
			}
		}
	}
	return orNil(same)
}

// statedTransport returns the transport key in a Seat.Receiver. Its result is part of the protocol, so it does not use the parser of
// package syncpkg. It does not verify the signature, which would prove only the author, whom the State already knows.
func statedTransport(jws string) string {
	parts := strings.Split(jws, ".")
	if len(parts) != 3 {
		return ""
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return ""
	}
	_, rest, _ := bytes.Cut(payload, []byte(`"transport":"`))
	key, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(key)
}
