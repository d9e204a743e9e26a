package coverage

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// CountTokens returns the number of tokens that the nodes of a slot are known to have between them.
func CountTokens(slot model.Slot, nodes []string) int {
	return countDistinct(SameTokens(slot), slot.Lookalikes(), nodes)
}

// countDistinct counts the nodes whose tokens are known to differ from those of all nodes before them. alike is from model.Slot.Lookalikes.
func countDistinct(same Tokens, alike map[string][]string, nodes []string) int {
	if len(same) == 0 && len(alike) == 0 {
		return len(nodes)
	}

	// A token without a transport key looks like several that are known to differ. If it came first, it would hide all of them.
	nodes = slices.Clone(nodes)
	slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Compare(len(alike[a]), len(alike[b])) })

	n := 0
	for i, node := range nodes {
		mayShare := func(before string) bool { return same.Same(before, node) || slices.Contains(alike[node], before) }
		if !slices.ContainsFunc(nodes[:i], mayShare) {
			n++
		}
	}
	return n
}

// LookalikeWords explains why the key counts as one copy although its nodes are not known to see one token. It is empty otherwise.
func (k KeyCoverage) LookalikeWords() string {
	nodes := k.Counted()
	seeOne := func(same []string) bool { return len(except(nodes, same)) == 0 }
	if !k.Single() || len(nodes) < 2 || slices.ContainsFunc(k.Same, seeOne) {
		return ""
	}
	return "the tokens of " + ListOf(nodes) + " have the same serial number, and nothing else tells them apart, so they count as one copy"
}
