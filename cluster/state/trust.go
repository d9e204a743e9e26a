package state

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// Edge is the trust of one node in another, as it is or was; false where there never was any.
func (s *State) Edge(trusting, trusted string) (model.Edge, bool) {
	i, found := FindEdge(s.Trust[trusting], trusted)
	if !found {
		return model.Edge{}, false
	}
	return s.Trust[trusting][i], true
}

// Trusts tells whether node trusting takes key packages from node trusted.
func (s *State) Trusts(trusting, trusted string) bool {
	e, ok := s.Edge(trusting, trusted)
	return ok && e.Holds()
}

// TrustedBy are the nodes that node trusting takes key packages from, in order.
func (s *State) TrustedBy(trusting string) []string {
	var names []string
	for _, e := range s.Trust[trusting] {
		if e.Holds() {
			names = append(names, e.Node)
		}
	}
	return names
}

// FindEdge searches sorted edges for the one to a node. It returns where that edge is, or would be.
func FindEdge(edges []model.Edge, trusted string) (int, bool) {
	return slices.BinarySearchFunc(edges, trusted, func(e model.Edge, name string) int { return strings.Compare(e.Node, name) })
}
