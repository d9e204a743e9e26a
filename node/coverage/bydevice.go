package coverage

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// An HA group, a security world or a cloud cluster copies keys itself. If an administrator has declared that, Keyferry copies
// nothing, and only the device knows how many copies are behind one token.

// notCopied returns the advice for a key that the device has not copied to a node.
func notCopied(node string) string {
	return fmt.Sprintf("the HSM copies the keys of this slot itself, and %s does not have this one yet: check the replication of the HSM", node)
}

// hidden reports whether the copies of a slot's keys cannot be counted: the device makes them, and all nodes see one token.
func (c *comparison) hidden() bool {
	return c.slot.Sync.Mode == model.ByDevice && c.same.One(slices.Sorted(maps.Keys(c.slot.Seats)))
}

// SeemReplicated returns the sorted nodes of a slot whose HSMs seem to copy keys themselves: they see the same token, or tokens
// with the same serial number and keys. It is empty once an administrator has declared that.
func SeemReplicated(s *state.State, slot model.Slot) []string {
	if slot.Sync.Mode == model.ByDevice {
		return nil
	}

	hardware := maps.Clone(slot.Seats)
	maps.DeleteFunc(hardware, func(_ string, seat model.Seat) bool { return seat.Software })
	slot.Seats = hardware
	if groups := SameTokens(slot).Groups(); len(groups) > 0 {
		return groups[0]
	}

	held := s.Keys[slot.Label]
	for _, node := range slices.Sorted(maps.Keys(hardware)) {
		list := []string{node}
		for _, other := range slices.Sorted(maps.Keys(hardware)) {
			if other > node && hardware[other].Serial == hardware[node].Serial && sameKeys(held[node].List(), held[other].List()) {
				list = append(list, other)
			}
		}
		if len(list) > 1 {
			return list
		}
	}

	return nil
}

// sameKeys reports whether two tokens have the same keys, and any at all.
func sameKeys(a, b model.KeyList) bool {
	for fp := range a.Fingerprints() {
		if !b.Has(fp) {
			return false
		}
	}
	return a.Len() > 0 && a.Len() == b.Len()
}
