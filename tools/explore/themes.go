package explore

import (
	"cmp"
	"slices"
	"strings"
)

// A theme is a cycle of phases: something is set up, changes, is disturbed, and comes back. Each phase lists the actions of which
// one is chosen. A history takes most of its steps from its theme, and most of those for one slot, key and node.
var themes = [][]string{
	{ // copies
		"remove-key remove-key remove-key remove-slot stop-node", "fail-token fail-token close-slot", "remove-key remove-key remove-node",
		"repair-token start-node return-node add-slot restore-key", "create-key",
	},
	{ // slots and nodes that leave
		"set-accounts set-slot-policy set-slot-policy set-isolation set-uses", "confine-slot", "back-up", "remove-slot remove-node remove-node declare-stolen",
		"replace-recovery-code use-card forget-slot return-node add-slot", "return-node add-slot", "restore-key",
	},
	{ // custodians
		"appoint-custodians", "share-slot", "change-custodian set-isolation remove-node unshare-slot replace-shares",
		"restart-node close-slot return-node", "open-slot",
	},
	{ // snapshots
		"appoint-custodians", "take-snapshots", "change-code change-code change-mode share-slot share-slot replace-shares",
		"roll-back-node roll-back-majority roll-back-all", "open-slot",
	},
	{ // what opens backups
		"stop-node", "replace-recovery-code use-card", "force-lagging-node start-node", "finish-checklist drill return-node", "return-node remove-slot",
	},
	{ // sealing
		"seal-slot seal-slot swap-destination stop-node", "certify rename-key remove-key client-create-sealed", "accept-key replace-node",
		"delete-backups delete-backups replace-recovery-code use-card", "create-key restore-key",
	},
	{ // escrow
		"create-master", "escrow-key", "destroy-key program-delete-everywhere", "remove-escrow remove-master remove-key remove-slot recover-key",
		"recover-key", "create-key",
	},
	{ // what makes a restore hard
		"trial-restore rehearse take-snapshots keep-copy back-up-ahead", "seal-slot appoint-custodians client-create-sealed set-sync create-key",
		"share-slot create-key", "create-key", "await-backups", "roll-back-all destroy-key reuse-label revoke-client", "close-slot-everywhere reuse-label",
	},
}

// themed returns a step of the next phase that has a possible one.
func (c *chooser) themed(w *world, number int) (step, bool) {
	for range c.theme {
		names := strings.Fields(c.theme[c.phase%len(c.theme)])
		c.phase++
		for _, i := range c.random.Perm(len(names)) {
			if list := w.candidates(*actionNamed(names[i]), number); len(list) > 0 {
				return c.pick(w, list), true
			}
		}
	}
	return step{}, false
}

// pick chooses among the steps of one action. It may put the step on all nodes at once.
func (c *chooser) pick(w *world, list []step) step {
	prefer := func(is func(target) bool) {
		near := slices.DeleteFunc(slices.Clone(list), func(s step) bool { t, _ := w.resolve(s); return !is(t) })
		if c.theme != nil && len(near) > 0 && c.random.IntN(8) > 0 {
			list = near
		}
	}

	prefer(func(t target) bool { return t.slot == c.slot })
	prefer(func(t target) bool { return t.k != nil && t.key == c.key })
	prefer(func(t target) bool {
		return t.m != nil && t.m.open(c.slot) && w.key(c.key) != nil && t.m.holds(w.key(c.key))
	})

	prefer(func(t target) bool { return t.node == c.node })
	one := list[c.random.IntN(len(list))]
	c.key = cmp.Or(one.key, c.key)
	all := one
	all.node = strings.Join(nodeNames, ",")
	if c.random.IntN(3) == 0 && len(w.targets(all)) > 1 {
		return all
	}
	return one
}
