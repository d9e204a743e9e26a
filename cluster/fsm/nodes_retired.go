package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A node without a majority may admit an identity key that it does not know. An old key must not pass for a new one, even if a wrong
// clock has given its certificate a later date. So the State remembers the keys that have been a member's.

// maxRetired is 50 keys for each of MaxNodes. They take a third of MaxRecord.
const maxRetired = 10_000

// retireIdentityKeys remembers identity keys that are about to leave Nodes.
func retireIdentityKeys(s *state.State, past []model.PastIdentity) {
	if s.Replays(earlier.IdentitiesForgotten) {
		return
	}
	if len(past) == 0 {
		return
	}

	retired := slices.Clone(s.Cluster.Retired)
	for _, p := range past {
		if !slices.Contains(retired, p.Key) {
			retired = append(retired, p.Key)
		}
	}

	s.Cluster.Retired = retired[max(0, len(retired)-maxRetired):]
}
