package explore

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var nameTaken = world.Kind{Name: "commands on several nodes create different keys under one name"}

// runsTogether reports whether an action can run on several nodes at once. The record cannot follow if each run would issue another
// secret or certificate, or if the action consists of other steps.
func runsTogether(a *action) bool {
	single := []string{"import-key", "certify", "renew", "import-certificate", "carry-package", "set-policy", "set-slot-policy", "recover-key"}
	others := []string{"back-up", "restore-key", "set-purpose", "revoke-token", "change-custodian"}
	among := slices.Concat(keyActions, slotActions, peopleActions, teamActions, escrowActions)
	return a.takes&aNode != 0 && !slices.Contains(single, a.name) &&
		(slices.Contains(others, a.name) || slices.ContainsFunc(among, func(o action) bool { return o.name == a.name }))
}

// targets resolves a step for each of its nodes on which it is possible. Under a policy, the approvals put commands in an order.
func targets(w *world.World, s world.Step) (list []world.Target) {
	nodes := strings.Split(s.Node, ",")
	if len(nodes) > 1 && (s.How == "new" || w.HasPolicies() || !runsTogether(actionNamed(s.Action))) {
		return nil
	}
	for _, name := range nodes {
		s.Node = name
		if t, possible := resolve(w, s); possible {
			list = append(list, t)
		}
	}
	return list
}

// together runs an action for all targets. The commands overlap, but only the run that holds w.turn uses the world. The step counts as
// refused only if all runs are.
func together(w *world.World, a *action, targets []world.Target) error {
	if len(targets) == 1 {
		return a.run(w, targets[0])
	}

	w.Turn = new(sync.Mutex)
	results := make([]error, len(targets))
	var runs sync.WaitGroup
	for i, t := range targets {
		runs.Go(func() {
			w.Turn.Lock()
			defer w.Turn.Unlock()
			results[i] = a.run(w, t)
		})
	}

	runs.Wait()
	w.Turn = nil
	// The audit entries cannot be counted, because a command that finds its change done needs none.
	w.Changes = nil
	first := results[0]
	if results = slices.DeleteFunc(results, world.Refused); len(results) == 0 {
		return first
	}
	return cmp.Or(results...)
}
