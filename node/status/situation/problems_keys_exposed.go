package situation

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/sealing"
	"github.com/keyferry/keyferry/node/status/paths"
)

// This file reports keys that were created as non-extractable, and that an authentication code can still take.

const (
	// exposedGrace is how long such a key may wait for the copies and the backup that the nodes make automatically.
	exposedGrace = 10 * time.Minute

	// stalledGrace applies instead if its order waits for a person.
	stalledGrace = time.Minute
)

var keysStillExtractable = define(Kind{Code: "keys_still_extractable", severity: Warn,
	Says: "Keys in slot {subject} were created as non-extractable, but can still be taken."})

// exposedProblems reports the slots with such keys. It names what the first of them waits for.
func (v *Situation) exposedProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		orders := slices.DeleteFunc(sealing.Orders(v.State, label), func(o sealing.Order) bool { return !o.Requested() || !v.overdue(o) })
		if len(orders) == 0 {
			continue
		}

		var names []string
		for _, o := range orders {
			names = append(names, o.Name)
		}

		first := orders[0]
		list = append(list, keysStillExtractable.problem("", label).withLink(paths.Key(label, first.Key), "Show key").
			withText("In slot %s, %s created as non-extractable, but an authentication code can still take %s: %s.",
				label, inflect(len(names), "a key was", "keys were"), inflect(len(names), "it", "them"), some(names)).
			addRemedy("The key %s is not yet non-extractable: %s.", first.Name, first.Progress(v.State)).
			addRemedy(`To let a key stay extractable instead, run "keyferry slots sync %s --keep-extractable KEY".`, text.ShellWord(label)))
	}
	return list
}

// overdue reports whether an order has waited for longer than is usual.
func (v *Situation) overdue(o sealing.Order) bool {
	grace := exposedGrace
	if len(o.Nodes) == 0 || slices.ContainsFunc(o.Waits, sealing.Condition.NeedsPerson) {
		grace = stalledGrace
	}
	return v.Now.Sub(o.Time) > grace
}
