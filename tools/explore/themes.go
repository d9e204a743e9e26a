package explore

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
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
func (c *chooser) themed(w *world.World, number int) (world.Step, bool) {
	for range c.theme {
		names := strings.Fields(c.theme[c.phase%len(c.theme)])
		c.phase++
		for _, i := range c.random.Perm(len(names)) {
			if list := candidates(w, *actionNamed(names[i]), number); len(list) > 0 {
				return c.pick(w, list), true
			}
		}
	}
	return world.Step{}, false
}

// pick chooses among the steps of one action. It may put the step on all nodes at once.
func (c *chooser) pick(w *world.World, list []world.Step) world.Step {
	prefer := func(is func(world.Target) bool) {
		near := slices.DeleteFunc(slices.Clone(list), func(s world.Step) bool { t, _ := resolve(w, s); return !is(t) })
		if c.theme != nil && len(near) > 0 && c.random.IntN(8) > 0 {
			list = near
		}
	}

	prefer(func(t world.Target) bool { return t.Slot == c.slot })
	prefer(func(t world.Target) bool { return t.K != nil && t.Key == c.key })
	prefer(func(t world.Target) bool {
		return t.M != nil && t.M.Open(c.slot) && w.Key(c.key) != nil && t.M.Holds(w.Key(c.key))
	})

	prefer(func(t world.Target) bool { return t.Node == c.node })
	one := list[c.random.IntN(len(list))]
	c.key = cmp.Or(one.Key, c.key)
	all := one
	all.Node = strings.Join(world.NodeNames, ",")
	if c.random.IntN(3) == 0 && len(targets(w, all)) > 1 {
		return all
	}
	return one
}
