package explore

import (
	"cmp"
	"slices"
	"strings"
	"sync"
)

var nameTaken = kind{"commands on several nodes create different keys under one name", false}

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
func (w *world) targets(s step) (list []target) {
	nodes := strings.Split(s.node, ",")
	if len(nodes) > 1 && (s.how == "new" || w.hasPolicies() || !runsTogether(actionNamed(s.action))) {
		return nil
	}
	for _, name := range nodes {
		s.node = name
		if t, possible := w.resolve(s); possible {
			list = append(list, t)
		}
	}
	return list
}

// together runs an action for all targets. The commands overlap, but only the run that holds w.turn uses the world. The step counts as
// refused only if all runs are.
func (w *world) together(a *action, targets []target) error {
	if len(targets) == 1 {
		return a.run(w, targets[0])
	}

	w.turn = new(sync.Mutex)
	results := make([]error, len(targets))
	var runs sync.WaitGroup
	for i, t := range targets {
		runs.Go(func() {
			w.turn.Lock()
			defer w.turn.Unlock()
			results[i] = a.run(w, t)
		})
	}

	runs.Wait()
	w.turn = nil
	// The audit entries cannot be counted, because a command that finds its change done needs none.
	w.changes = nil
	first := results[0]
	if results = slices.DeleteFunc(results, refused); len(results) == 0 {
		return first
	}
	return cmp.Or(results...)
}

// outOfTurn lets the other runs of a step continue during a command.
func (w *world) outOfTurn(command func() error) error {
	if turn := w.turn; turn != nil {
		turn.Unlock()
		defer turn.Lock()
	}
	return command()
}
