package coverage

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// A requirement says where a key of a slot must be to count as ready: on a number of nodes, so that it can be used there, and on as many
// tokens, so that it is not lost with one HSM. If the slot has fewer tokens than that, the key must be on all of them.
type requirement struct {
	participants []string
	nodes        int
	tokens       int
	same         Tokens
	alike        map[string][]string // model.Slot.Lookalikes
	counted      map[string]int      // the results of countTokens, by the joined names of the nodes
}

// requirementOf returns the requirement for a number of nodes. 0 stands for the number in the slot's policy, or else for all participants.
func requirementOf(slot model.Slot, nodes int) requirement {
	r := requirement{participants: TakesPart(slot), nodes: nodes, same: SameTokens(slot), alike: slot.Lookalikes(), counted: map[string]int{}}
	if r.nodes == 0 {
		r.nodes = readyOn(slot, r.participants)
	}

	r.tokens = min(r.nodes, r.countTokens(r.participants))
	return r
}

// metBy reports whether a key is ready if it is present on these participants.
func (r requirement) metBy(nodes []string) bool {
	if len(nodes) < max(1, r.nodes) {
		return false
	}

	// Most keys are on all participants, and then their tokens need not be counted.
	return len(nodes) == len(r.participants) || r.countTokens(nodes) >= r.tokens
}

// countTokens counts each set of nodes only once. Counting compares all pairs of nodes, and while a node is down, all keys need it.
func (r requirement) countTokens(nodes []string) int {
	names := strings.Join(nodes, " ")
	n, known := r.counted[names]
	if !known {
		n = countDistinct(r.same, r.alike, nodes)
		r.counted[names] = n
	}
	return n
}

// readyOn returns how many nodes must have a key of a slot: the number in its policy, or all participants.
func readyOn(slot model.Slot, part []string) int {
	if k := min(slot.Sync.Ready, len(part)); k > 0 { // nodes may have left since that was decided
		return k
	}
	return len(part)
}
