package catalog

import "github.com/keyferry/keyferry/internal/cluster/fsm"

// SavedElsewhere returns a function that reports whether a key's backup is good enough to be its last one ever: it is up to date, was made
// for the current cards, and is on another machine.
func SavedElsewhere(s *fsm.State, slot string) func(fingerprint string) bool {
	j := newEvaluator(s, slot)
	return func(fp string) bool {
		k := j.key(fp)
		return k.Status == Good && !k.Earlier
	}
}
