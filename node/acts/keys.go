package acts

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
)

// KeysOf lists a node's keys for an act. The order is fixed, because an approval covers exactly this list.
func KeysOf(held cluster.Inventory, prints []string) []cluster.ActKey {
	list := make([]cluster.ActKey, 0, len(prints))
	for _, fp := range slices.Sorted(slices.Values(prints)) {
		list = append(list, cluster.ActKey{Fingerprint: fp, Label: held.Keys[fp].Label})
	}
	return list
}
