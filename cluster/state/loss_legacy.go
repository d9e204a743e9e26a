package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file has what earlier protocols decide and record about losses.

// SkipsLosses reports whether a command is applied without a check for losses, as the removal of a node is under NodeLossesUnchecked.
func (s *State) SkipsLosses(r LossRules, m model.Meta) bool {
	if !s.Replays(earlier.NodeLossesUnchecked) {
		return false
	}
	return r.OnlyFinal && m.Loss == ""
}

// countLeftBehind returns, for the audit log, how many keys each of some nodes has that no other node has. Under NodeLossesUnchecked, that
// includes keys with a destruction order, and unidentified keys on a token that another node sees.
func (s *State) countLeftBehind(nodes []string) map[string]int {
	counts := map[string]int{}
	if !s.Replays(earlier.NodeLossesUnchecked) {
		for node, keys := range s.HeldOnlyBy(nodes) {
			counts[node] = len(keys)
		}
		return counts
	}

	byName := s.Replays(earlier.NamesCountAsCopies)
	evenUnusable := s.Replays(earlier.LossesUnchecked)
	isCopy := func(h model.Held) bool { return byName || h.Identified() }
	for label, inventories := range s.Keys {
		copies := s.Copies(label)
		stays := map[string]bool{}
		for node, inv := range inventories {
			for fp, h := range inv.List().All() {
				if !slices.Contains(nodes, node) && isCopy(h) && (evenUnusable || copies.Usable(node, fp)) {
					stays[fp] = true
				}
			}
		}

		for _, node := range nodes {
			for fp, h := range inventories[node].List().All() {
				if !stays[fp] || !isCopy(h) {
					counts[node]++
				}
			}
		}
	}
	return counts
}

// KeepsCustodians refuses a change of an account that leaves too few custodians, under LossesUnchecked.
func (s *State) KeepsCustodians(before *State, account string) error {
	if !s.Replays(earlier.LossesUnchecked) {
		return nil
	}
	for _, label := range cow.SortedKeys(s.Slots) {
		for _, p := range s.Slots[label].Custody {
			if live := s.Live(label, p); live < p.Threshold && before.Live(label, p) >= p.Threshold {
				return model.Refuse("custodian-needed", account, live+1, label, p.Threshold)
			}
		}
	}
	return nil
}
