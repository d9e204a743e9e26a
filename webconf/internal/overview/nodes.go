package overview

import (
	"slices"

	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
)

// AddSlotsPath returns the address of the page on which a node creates the slots that other nodes have.
func AddSlotsPath(v *situation.Situation, node string) string { return v.PageOn(node, paths.AddSlots) }

// LackedSlots returns the slots of the cluster that a node does not have.
func LackedSlots(v *situation.Situation, node string) []string {
	return slices.DeleteFunc(v.SlotLabels(), func(label string) bool { return v.Tokens(label).On(node) != nil })
}
