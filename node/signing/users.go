package signing

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/coverage"
)

// ClientsOf returns the names of the signing clients that may use a key, in order.
func ClientsOf(s *cluster.State, slot, fingerprint string, now time.Time) (names []string) {
	h, err := coverage.HeldIn(s, slot, fingerprint)
	if err != nil || h.Class != cluster.PrivateKey {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.SigningClients)) {
		c := s.SigningClients[name]
		if c.Slot == slot && !c.Suspended && now.Before(c.Until) && hasKey(c, h) && slices.Contains(c.Uses, s.KeyKind(slot, fingerprint)) {
			names = append(names, name)
		}
	}
	return names
}

// hasKey reports whether the client's list of keys is empty or names h.
func hasKey(c cluster.SigningClient, h cluster.Held) bool {
	return len(c.Keys) == 0 || slices.ContainsFunc(namesOf(h), func(name string) bool { return slices.Contains(c.Keys, name) })
}

// WithRights returns the names of clients, each with its rights unless it may only sign.
func WithRights(s *cluster.State, names []string) (list []string) {
	for _, name := range names {
		if rights := s.SigningClients[name].Rights; len(rights) > 0 {
			name += " (" + strings.Join(rights, ", ") + ")"
		}
		list = append(list, name)
	}
	return list
}
