// This file compares the tokens of a slot. They have the same keys, so the one that is easiest to activate decides how safe those are.

package slots

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// A Weakness says why a token is easier to activate than another one of its slot.
type Weakness int

// The weaknesses, the worst last.
const (
	NotWeaker    Weakness = iota
	Unattended            // its node activates it, while people enter the code of another
	EarlierSplit          // its shared code needs fewer custodians than a later one, or no smart cards
	Unshared              // it needs no custodians, while another does
)

// WeaknessOf compares the token of a node with the others of its slot. Tokens that wait to be admitted get no keys, and do not count.
func WeaknessOf(slot model.Slot, node string) Weakness {
	seat, has := slot.Seats[node]
	if !has || seat.Waits {
		return NotWeaker
	}

	worst := NotWeaker
	for _, other := range slot.Seats {
		if !other.Waits {
			worst = max(worst, weaknessBeside(slot, seat, other))
		}
	}
	return worst
}

func weaknessBeside(slot model.Slot, seat, other model.Seat) Weakness {
	switch {
	case other.Mode == model.Shared && seat.Mode != model.Shared:
		return Unshared
	case other.Mode == model.Shared && seat.Generation < other.Generation:
		own, _ := slot.Generation(seat.Generation)
		later, _ := slot.Generation(other.Generation)
		if own.Threshold < later.Threshold || (later.Cards && !own.Cards) {
			return EarlierSplit
		}
	case other.Mode == model.Manual && !other.Kept && (seat.Mode == model.Generated || seat.Kept):
		return Unattended
	}
	return NotWeaker
}

// LeftOutOfCustody returns the nodes whose tokens the newest shared code of a slot is not meant for. Only a new code can include them.
func LeftOutOfCustody(slot model.Slot) []string {
	newest, some := slot.Newest()
	if !some {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool { return slices.Contains(newest.Nodes, node) })
}
