package fsm

import (
	"maps"
	"slices"
)

// SameCertificates is SameTokens for certificates. It leaves out the tokens that cannot store certificates: each node of such a token
// keeps its own, so certificates must be sent to it.
func (s Slot) SameCertificates() map[string][]string {
	same := s.SameTokens()
	maps.DeleteFunc(same, func(_ string, nodes []string) bool {
		return slices.ContainsFunc(nodes, func(node string) bool { return s.Seats[node].NoCertificates })
	})
	return same
}
