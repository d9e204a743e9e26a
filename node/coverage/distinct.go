package coverage

import (
	"slices"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// CountTokens returns the number of tokens that the nodes of a slot are known to have between them.
func CountTokens(slot fsm.Slot, nodes []string) int {
	return countDistinct(SameTokens(slot), slot.Lookalikes(), nodes)
}

// countDistinct counts the nodes whose tokens are known to differ from those of all nodes before them. alike is from fsm.Slot.Lookalikes.
func countDistinct(same Tokens, alike map[string][]string, nodes []string) int {
	n := 0
	for i, node := range nodes {
		mayShare := func(before string) bool { return same.Same(before, node) || slices.Contains(alike[node], before) }
		if !slices.ContainsFunc(nodes[:i], mayShare) {
			n++
		}
	}
	return n
}
