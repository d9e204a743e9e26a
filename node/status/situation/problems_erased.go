package situation

import (
	"maps"
	"slices"
)

// explainErasures adds to the problem of removed keys which tokens have lost them by being erased. Those need another decision than
// keys that a program has retired.
func (v *Situation) explainErasures(p Problem) Problem {
	erased := map[string]bool{}
	for _, w := range v.Waiting {
		for _, k := range w.Removed {
			for _, node := range k.Nodes {
				if v.State.Keys[w.Slot][node].Gone[k.Key.Fingerprint].Wiped {
					erased[w.Slot+" on "+node] = true
				}
			}
		}
	}

	if len(erased) == 0 {
		return p
	}
	return p.addRemedy("%s erased or initialized again: %s. An HSM also erases itself after tampering, so find out why before you restore the keys.",
		inflect(len(erased), "This token was", "These tokens were"), some(slices.Sorted(maps.Keys(erased))))
}
