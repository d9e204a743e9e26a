package explore

import (
	"slices"
	"strings"
)

// themes are groups of actions that belong together. A history takes most of its steps from one, and most of those in one slot.
// An action that is listed twice is chosen twice as often.
var themes = []string{
	// copies
	"remove-key remove-key remove-key fail-token fail-token repair-token remove-slot remove-node stop-node start-node restore-key create-key",
	// slots and nodes that leave
	"confine-slot confine-slot set-accounts set-slot-policy set-isolation set-uses back-up remove-slot remove-node remove-node declare-stolen " +
		"return-node return-node add-slot restore-key restore-key replace-recovery-code",
	// custodians
	"appoint-custodians appoint-custodians share-slot share-slot unshare-slot change-custodian reinstate-custodians set-isolation restart-node open-slot " +
		"remove-node return-node",
	// snapshots
	"take-snapshots take-snapshots change-code change-mode appoint-custodians appoint-custodians share-slot roll-back-node roll-back-majority open-slot",
	// what opens backups
	"replace-recovery-code use-card stop-node stop-node force-lagging-node return-node drill remove-slot add-slot",
	// sealing
	"seal-slot seal-slot certify rename-key accept-key accept-key back-up delete-backups replace-recovery-code create-key",
	// escrow
	"create-master escrow-key escrow-key destroy-key program-delete-everywhere recover-key recover-key remove-escrow remove-master remove-key remove-slot",
}

// themed returns a step of the theme, if one is possible. An action becomes less likely each time that it is chosen.
func (c *chooser) themed(w *world, number int) (chosen step, found bool) {
	total := 0
	for _, name := range c.theme {
		weight := max(1, 16>>c.chosen[name])
		if list := w.candidates(*actionNamed(name), number); len(list) > 0 {
			if total += weight; c.random.IntN(total) < weight {
				chosen = c.pick(w, list)
			}
		}
	}
	c.chosen[chosen.action]++
	return chosen, total > 0
}

// pick chooses among the steps of one action. It may put the step on all nodes at once.
func (c *chooser) pick(w *world, list []step) step {
	near := slices.DeleteFunc(slices.Clone(list), func(s step) bool {
		t, _ := w.resolve(s)
		return t.slot != c.slot && (t.slot != "" || t.m == nil || t.m.seats[c.slot] == nil)
	})
	if c.slot != "" && len(near) > 0 && c.random.IntN(8) > 0 {
		list = near
	}
	one := list[c.random.IntN(len(list))]
	all := one
	if all.node = strings.Join(nodeNames, ","); c.random.IntN(3) == 0 && len(w.targets(all)) > 1 {
		return all
	}
	return one
}
