package catalog

import "github.com/keyferry/keyferry/cluster/state"

// SavedElsewhere returns a function that reports whether a key's backup is good enough to be its last one ever: it is up to date, was made
// for the current cards, and is stored on another machine. A carried backup is not, because a key cannot be unsealed if the word was wrong.
func SavedElsewhere(s *state.State, slot string) func(fingerprint string) bool {
	j := newEvaluator(WithoutCarried(s), slot)
	return func(fp string) bool {
		k := j.key(fp)
		return k.Status == Good && !k.Earlier
	}
}
