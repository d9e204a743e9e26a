package base

import (
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/status/paths"
)

// inUse reports whether a cluster uses what the tab with a path is about. Until then, only links and the search lead there.
func inUse(s *state.State, path string) bool {
	switch path {
	case paths.Escrow:
		return s != nil && !s.Escrow.IsZero()
	case CardsPath:
		return s != nil && hasCards(s)
	case "/identity":
		return s != nil && (limitsTrust(s) || len(s.Cluster.Next) > 0)
	}
	return true
}

// UsesEscrow reports whether the navigation has the tab of escrow.
func (f Frame) UsesEscrow() bool { return inUse(f.state, paths.Escrow) }

func hasCards(s *state.State) bool {
	for _, c := range s.Custodians {
		if len(c.Cards) > 0 {
			return true
		}
	}
	return len(s.Backup.Cards.Known) > 0
}

// limitsTrust reports whether some node accepts no packages from another.
func limitsTrust(s *state.State) bool {
	for name := range s.Nodes {
		if len(s.TrustedBy(name)) < len(s.Nodes)-1 {
			return true
		}
	}
	return false
}
