package fsm

import (
	"context"
	"slices"
)

// This file has what earlier protocols decide and record about losses.

// skipsLosses reports whether a command is applied without a check for losses, as the removal of a node is under nodeLossesUnchecked.
func (s *State) skipsLosses(r lossRules, m Meta) bool {
	if !s.replays(nodeLossesUnchecked) {
		return false
	}
	return r.onlyFinal && m.Loss == ""
}

// countLeftBehind returns, for the audit log, how many keys each of some nodes has that no other node has. Under nodeLossesUnchecked, that
// includes keys with a destruction order, and unidentified keys on a token that another node sees.
func (s *State) countLeftBehind(nodes []string) map[string]int {
	counts := map[string]int{}
	if !s.replays(nodeLossesUnchecked) {
		for node, keys := range s.HeldOnlyBy(nodes) {
			counts[node] = len(keys)
		}
		return counts
	}

	byName := s.replays(namesCountAsCopies)
	evenUnusable := s.replays(lossesUnchecked)
	isCopy := func(h Held) bool { return byName || h.Identified() }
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

// keepsCustodians refuses a change of an account that leaves too few custodians, under lossesUnchecked.
func (s *State) keepsCustodians(before *State, account string) error {
	if !s.replays(lossesUnchecked) {
		return nil
	}
	for _, label := range sorted(s.Slots) {
		for _, p := range s.Slots[label].Custody {
			if live := s.Live(label, p); live < p.Threshold && before.Live(label, p) >= p.Threshold {
				return refuse("custodian-needed", account, live+1, label, p.Threshold)
			}
		}
	}
	return nil
}

// CheckLossForOlder is CheckLoss for the removal of a node, while apply does not check that. It first shows the command to the review.
func (s *State) CheckLossForOlder(ctx context.Context, cmd *RemoveNode, caller Caller, node string) (Caller, error) {
	if !s.NeedsUpgrade() {
		return caller, nil
	}
	if err := s.Review(ctx, cmd, caller); err != nil {
		return caller, err
	}
	return s.CheckLoss(cmd, caller, node)
}
