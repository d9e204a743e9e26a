package situation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

// incompleteProblems report keys that a node has without their current names or objects.
func (v *Situation) incompleteProblems() []Problem {
	const consequence = "Applications there may not find the key, or may use an outdated certificate. "
	switch n := v.Summary.Incomplete; {
	case n > 1:
		return []Problem{{keysIncomplete.of("", ""), Bad, fmt.Sprintf("%s are incomplete on some nodes.", words.Plural(n, "key")),
			consequence + "The page of each key shows what differs and what to do.", KeyFilter{Show: string(coverage.Incomplete)}.Path("/coverage"), "Show keys"}}
	case n == 1:
		k := v.Coverage[slices.IndexFunc(v.Coverage, coverage.KeyCoverage.Incomplete)]
		nodes := slices.DeleteFunc(slices.Clone(k.Holders), func(node string) bool { return k.Nodes[node] != coverage.Incomplete })
		return []Problem{{keysIncomplete.of("", ""), Bad, fmt.Sprintf("The key %s is incomplete on %s.", KeyName(k.Key), words.And(nodes)),
			consequence + words.Stopped(k.Reasons[nodes[0]]), paths.Key(k.Slot, k.Key.Fingerprint), "Show key"}}
	}
	return nil
}

// failureProblems report the nodes that have repeatedly failed to import or update keys, each with one cause.
func (v *Situation) failureProblems() (list []Problem) {
	failed := map[string][]coverage.KeyCoverage{}
	for _, k := range v.Coverage {
		for node := range k.Failures {
			failed[node] = append(failed[node], k)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(failed)) {
		k, more := failed[node][0], ""
		if n := len(failed[node]) - 1; n > 0 {
			more = " and " + words.Plural(n, "more key")
		}
		list = append(list, Problem{importFails.of(node, ""), Bad, fmt.Sprintf("Node %s has repeatedly failed to import or update the key %s of slot %s%s: %s", node, KeyName(k.Key), k.Slot, more, words.Stopped(k.Failures[node])),
			"It tries again automatically, at least every half hour. Its jobs have the details.", paths.Key(k.Slot, k.Key.Fingerprint), "Show key"})
	}
	return list
}
