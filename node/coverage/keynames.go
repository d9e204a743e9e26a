package coverage

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// KeyNames returns the names of all keys that some node holds in a slot, by fingerprint.
func KeyNames(held map[string]model.Inventory) map[string]KeyName {
	names := map[string]KeyName{}
	for _, node := range slices.Sorted(maps.Keys(held)) {
		for fp, h := range held[node].List().All() {
			if old, known := names[fp]; !known || len(h.Type) > len(old.Type) { // a token may not report the size of an imported key
				names[fp] = KeyName{ID: h.ID, Label: h.Label, Type: h.Type, Class: h.Class, Fingerprint: fp}
			}
		}
	}
	return names
}

// NameOf is KeyNames for one key.
func NameOf(held map[string]model.Inventory, fp string) (name KeyName) {
	from := ""
	for node, inv := range held {
		h, has := inv.List().Lookup(fp)
		if longer := len(h.Type) - len(name.Type); has && (from == "" || longer > 0 || (longer == 0 && node < from)) {
			name = KeyName{ID: h.ID, Label: h.Label, Type: h.Type, Class: h.Class, Fingerprint: fp}
			from = node
		}
	}
	return name
}
