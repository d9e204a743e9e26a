// Two nodes can have different keys under one label or ID. A program must find only one of them, and the same one on all nodes. This
// file chooses the keys to hide.

package objects

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// findShadowedKeys returns the keys that are not listed, because other nodes have an older key of the client under their name. The agent
// merges the listings of such nodes, so a program would find both, and use either. Keys that one node holds side by side, or that
// are accepted where they are, are intended. But a secret key that cannot be copied must not take the label of one that more nodes
// have: data under it would depend on fewer HSMs.
func (v *clientView) findShadowedKeys() map[string]bool {
	type name struct{ class, id, label string }
	var copies []fsm.Held
	inventories := slices.Collect(maps.Values(v.inventories()))
	holders := map[string]int{}

	secret := map[string]bool{}
	tokens := 0
	for _, inv := range inventories {
		tokens += min(1, len(inv.Keys))
		for fp, h := range inv.Keys {
			holders[fp]++
			if h.Class == fsm.SecretKey {
				secret[fp] = true
			}
		}
	}

	// A key pair that all tokens have needs no further look. That is nearly every key.
	maps.DeleteFunc(holders, func(fp string, n int) bool { return n == tokens && !secret[fp] })
	for fp := range holders {
		for _, inv := range inventories {
			if h, has := inv.Keys[fp]; has && v.mayUse(h) {
				copies = append(copies, h)
			}
		}
	}

	// The oldest key gets each name.
	slices.SortFunc(copies, func(a, b fsm.Held) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Fingerprint, b.Fingerprint))
	})

	oldest := map[name]string{}
	hidden := map[string]bool{}
	for _, h := range copies {
		_, accepted := v.state.Acceptance(v.client.Slot, h.Fingerprint)
		for _, n := range []name{{h.Class, h.ID, ""}, {h.Class, "", h.Label}} {
			if n.id == "" && (n.label == "" || h.MayShareLabel()) {
				continue
			}
			oldest[n] = cmp.Or(oldest[n], h.Fingerprint)
			together := slices.ContainsFunc(inventories, func(i fsm.Inventory) bool { return inventoryHas(i, oldest[n]) && inventoryHas(i, h.Fingerprint) })
			weaker := secret[h.Fingerprint] && n.label != "" && h.Obstacle != "" && holders[h.Fingerprint] < holders[oldest[n]]
			if !accepted && (!together || weaker) {
				hidden[h.Fingerprint] = true
			}
		}
	}

	return hidden
}

func inventoryHas(inv fsm.Inventory, fingerprint string) bool {
	_, has := inv.Keys[fingerprint]
	return has
}
