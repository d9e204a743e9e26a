package fsm

import (
	"maps"
	"slices"
)

// SameCertificates is SameTokens for certificates. If a token stores none, each of its nodes keeps its own, and needs them sent.
func (s Slot) SameCertificates() map[string][]string {
	same := s.SameTokens()
	maps.DeleteFunc(same, func(_ string, nodes []string) bool {
		return slices.ContainsFunc(nodes, func(node string) bool { return s.Seats[node].NoCertificates })
	})
	return same
}
