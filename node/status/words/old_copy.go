package words

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// UnmarkedTokens returns the nodes whose token Keyferry would not recognize as an old copy, and whose names and certificates other nodes
// follow. The mark in node/keys/inventory does not work on a token that several nodes see, or on a device that restores keys one by one.
func UnmarkedTokens(slot model.Slot) (nodes []string) {
	if !slot.Sync.ByItself() {
		return nil
	}

	same := slot.SameTokens()
	for node, seat := range slot.Seats {
		sharing := max(len(same[node]), 1)
		if sharing < len(slot.Seats) && slot.Takes(node) && (sharing > 1 || seat.Family != "") {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// OldCopyWarning says what to do before the tokens of some nodes are restored from an old copy: see UnmarkedTokens. It is empty for no nodes.
func OldCopyWarning(nodes ...string) string {
	if len(nodes) == 0 {
		return ""
	}
	return "Keyferry cannot recognize an old copy of the token on " + And(nodes) + ", so other nodes would take its old names and certificates. " +
		"Before you restore it with the HSM's own tools, switch the slot to package files, " +
		"with the settings for non-extractable keys, deletions, data objects and certificates without a key turned off. " +
		"Correct the names and certificates before you switch back."
}
