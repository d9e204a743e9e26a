package sealing

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
)

// maxNodes limits the names of nodes in a sentence.
const maxNodes = 6

// Awaited lists conditions as the object of "waits for".
func Awaited(waits []Condition) string {
	o := Order{Waits: waits}
	var parts, nodes []string
	for _, c := range waits {
		if c.Need == Copy {
			nodes = append(nodes, c.Node)
		}
	}

	if o.WaitsFor(Mode) {
		parts = append(parts, "settings under which the slot copies keys of this type")
	}
	if o.WaitsFor(Checklist) {
		parts = append(parts, "the end of the restore's checklist")
	}
	if o.WaitsFor(SecondToken) {
		parts = append(parts, "a second token in the slot")
	}
	if len(nodes) > 0 {
		parts = append(parts, "a verified copy on "+text.Some(nodes, maxNodes))
	}

	const backup = "a backup on another machine"
	switch {
	case o.WaitsFor(Code) && o.WaitsFor(Destination):
		parts = append(parts, backup+", which needs the recovery code and a destination there")
	case o.WaitsFor(Code):
		parts = append(parts, backup+", which needs the recovery code")
	case o.WaitsFor(Destination):
		parts = append(parts, backup+", which needs a destination there")
	case o.WaitsFor(Backup):
		parts = append(parts, backup)
	}
	return text.And(parts)
}

// Progress says why the key of an order is still extractable.
func (o Order) Progress(s *state.State) string {
	slot := s.Slots[o.Slot]
	stays := ""
	if len(o.Stays) > 0 {
		stays = "it stays extractable on " + text.Some(o.Stays, maxNodes) + ", because " + inability(slot, o.Stays[0])
	}

	next := "it becomes so on " + text.Some(o.Nodes, maxNodes) + " as soon as the slot is active there"
	switch {
	case len(o.Nodes) == 0:
		return cmp.Or(stays, "the copies that are still extractable are on tokens that do not participate, or that cannot send them")
	case len(o.Waits) > 0:
		next = "it waits for " + Awaited(o.Waits) + o.lookalikeNote(slot)
	}

	if stays != "" {
		return next + ". Even then, " + stays
	}
	return next
}

// lookalikeNote explains why the order waits for a second token although the slot seems to have several. It is empty otherwise.
func (o Order) lookalikeNote(slot model.Slot) string {
	if !o.WaitsFor(SecondToken) {
		return ""
	}

	nodes := slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Lookalikes())), func(node string) bool { return !slot.Takes(node) })
	if len(nodes) < 2 {
		return ""
	}
	return " (the tokens of " + text.Some(nodes, maxNodes) + " count as one, because they have the same serial number and nothing else tells them apart)"
}

// Unable returns why a token that participates under some settings cannot seal keys, and what to do instead. It is empty if all can.
func Unable(slot model.Slot, p model.SyncPolicy) string {
	slot.Sync = p
	nodes := slot.UnableToSeal()
	if len(nodes) == 0 {
		return ""
	}

	why := inability(slot, nodes[0])
	if slot.Seats[nodes[0]].Family != "" {
		return why + ". Create a key as non-extractable if it needs no copy or backup"
	}
	return why + ", so keys could still be copied from it. Move the slot to another HSM on " + text.Some(nodes, maxNodes) + ", or remove it there"
}

// Inability says why a participating token of a slot cannot seal keys. It is empty if all can.
func Inability(slot model.Slot) string {
	nodes := slot.UnableToSeal()
	if len(nodes) == 0 {
		return ""
	}
	return inability(slot, nodes[0])
}

// inability says why the token of a node cannot seal keys.
func inability(slot model.Slot, node string) string {
	if family := slot.Seats[node].Family; family != "" {
		return fmt.Sprintf("the %s of %s cannot change that for an existing key", hsm.DevicesOf(family), node)
	}
	return "the HSM of " + node + " does not enforce CKA_EXTRACTABLE"
}
