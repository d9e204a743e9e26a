package explain

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/state"
)

// namedKeys returns the names by which a grant lists its keys. A fingerprint is shortened, and follows the label of its key.
func namedKeys(s *state.State, g access.Grant) (names []string) {
	for _, name := range g.KeyNames {
		if label := s.LastKnown(g.Slot, "", name).Label; label != "" && label != name {
			name = fmt.Sprintf("%s (%.16s)", label, name)
		}
		names = append(names, name)
	}
	return names
}
