// A new object can lack attributes that the program's template asked for. This file remembers such cases for
// "keyferry-client status".

package failover

import (
	"slices"

	"github.com/keyferry/keyferry/internal/text"
)

const maxDifferences = 50

// A Difference has the attributes that a program has asked for, and that an object did not get.
type Difference struct {
	Object     string `json:"object"` // the label or fingerprint of a key, or a kind such as "a session key"
	Attributes string `json:"attributes"`
}

// Differs implements p11client.Slot.
func (s *Slot) Differs(kind, attributes string) {
	d := Difference{kind, text.Clip(attributes, maxReasonLength, "...")}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.differences, d) {
		s.differences = appendBounded(s.differences, d, maxDifferences)
	}
}

// Differences returns the latest differences that Differs has recorded.
func (s *Slot) Differences() []Difference {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.differences)
}
