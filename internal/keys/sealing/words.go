package sealing

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/sys/text"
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
func (o Order) Progress(s *fsm.State) string {
	slot := s.Slots[o.Slot]
	switch why := Unable(slot, slot.Sync); {
	case len(o.Nodes) == 0 && why != "":
		return why + ", so copies there stay extractable"
	case len(o.Nodes) == 0:
		return "the copies that are still extractable are on tokens that do not participate, or that cannot send them"
	case len(o.Waits) > 0:
		return "it waits for " + Awaited(o.Waits) + o.lookalikeNote(slot)
	}
	return "it becomes so on " + text.Some(o.Nodes, maxNodes) + " as soon as the slot is active there"
}

// lookalikeNote explains why the order waits for a second token although the slot seems to have several. It is empty otherwise.
func (o Order) lookalikeNote(slot fsm.Slot) string {
	if !o.WaitsFor(SecondToken) {
		return ""
	}

	nodes := slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Lookalikes())), func(node string) bool { return !slot.Takes(node) })
	if len(nodes) < 2 {
		return ""
	}
	return " (the tokens of " + text.Some(nodes, maxNodes) + " count as one, because they have the same serial number and nothing else tells them apart)"
}

// Unable returns why a token that participates under some settings cannot seal keys, or "".
func Unable(slot fsm.Slot, p fsm.SyncPolicy) string {
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		if family := slot.Seats[node].Family; family != "" && p.Takes(node) {
			return fmt.Sprintf("the %s of %s cannot change that for an existing key", hsm.DevicesOf(family), node)
		}
	}
	return ""
}
