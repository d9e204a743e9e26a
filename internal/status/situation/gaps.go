package situation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
)

// gapProblem tells of the keys that nodes lack. It is urgent only if a copy can close one of the gaps.
func (v *Situation) gapProblem(s coverage.Summary) Problem {
	const effect = "Applications on a node without a key fail when they need it. "
	p := Problem{keysMissing.of("", ""), Bad, gapWords(s) + " missing on some nodes.", effect + v.gapRemedy(), "/coverage?show=gaps", "Show keys"}
	unable, closable := map[string]bool{}, false
	for _, k := range v.Coverage {
		if !k.Lacks() || k.Stays || k.Accepted != nil {
			continue
		}
		closable = closable || v.closable(k)
		for node := range k.Nodes {
			if v.cannotTake(k, node) {
				unable[node] = true
			}
		}
	}
	if len(unable) == 0 {
		return p
	}
	why := fmt.Sprintf("ML-DSA keys are not copied to %s, where the HSM cannot take them. Use an HSM with ML-DSA there, or leave ML-DSA out of the key types in the slot’s policy.",
		words.And(slices.Sorted(maps.Keys(unable))))
	if closable {
		p.Remedy += " But " + why
	} else {
		p.Severity, p.Remedy = Warn, effect+why
	}
	return p
}

// cannotTake reports whether a node lacks a key that its HSM cannot take.
func (v *Situation) cannotTake(k coverage.KeyCoverage, node string) bool {
	return k.Nodes[node] == coverage.Missing && coverage.Unable(v.State, k.Slot, node, k.Key.Type)
}

// closable reports whether one of the nodes that lack a key could take it.
func (v *Situation) closable(k coverage.KeyCoverage) bool {
	for node, p := range k.Nodes {
		if p.Gap() && !v.cannotTake(k, node) {
			return true
		}
	}
	return false
}
