package coverage

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A requirement says where a key of a slot must be to count as ready: on a number of nodes, so that it can be used there, and on as many
// tokens, so that it is not lost with one HSM. If the slot has fewer tokens than that, the key must be on all of them.
type requirement struct {
	participants []string
	nodes        int
	tokens       int
	backup       bool // a backup on another machine must have the key, because the slot has no second token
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

// requirementToWait is requirementOf for somebody who waits for keys. Unless nodes is 1, it asks for a second copy, so that no key is lost
// with one machine.
func requirementToWait(slot model.Slot, nodes int) requirement {
	r := requirementOf(slot, nodes)
	if nodes == 1 {
		return r
	}

	if r.nodes == 1 && len(r.participants) > 1 { // the policy asks for less
		r = requirementOf(slot, 2)
	}
	r.backup = r.tokens < 2
	return r
}

// oneCopyIsEnough ends each refusal to wait for a second copy.
const oneCopyIsEnough = "If one copy is enough, give --nodes 1"

// checkParticipants refuses to wait in a slot whose keys stay on one of several nodes.
func (r requirement) checkParticipants(s *state.State, slot model.Slot) error {
	if !r.backup || len(s.Nodes) < 2 || len(r.participants) > 1 {
		return nil
	}

	remedy := `Add the slot to another node with "keyferry slots create"`
	if len(slot.Seats) > 1 {
		remedy = `Let another node take part: see "keyferry slots sync" and "keyferry slots admit"`
	}
	return refuse(model.Conflict, "the keys of slot %q stay on %s alone, and would be lost with it. %s. %s", slot.Label, r.participants[0], remedy, oneCopyIsEnough)
}

// checkDestination refuses to wait for a backup on another machine if no node can store one.
func (r requirement) checkDestination(s *state.State, slot model.Slot) error {
	elsewhere := func(run model.BackupRun) bool { return !run.Local && run.Target != "" }
	if slices.ContainsFunc(r.participants, func(node string) bool { return slices.ContainsFunc(s.Backup.Runs[node], elsewhere) }) {
		return nil
	}
	return refuse(model.Conflict, "slot %q has only one token, and no backup is stored on another machine, so its keys would be lost with that token. "+
		`Add a node with another HSM, or a destination with "keyferry backup destinations create". %s`, slot.Label, oneCopyIsEnough)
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
