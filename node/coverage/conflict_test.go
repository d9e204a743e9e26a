package coverage

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// TestCompareKeys: what two keys have in common, on whichever node, and in one order for all who ask.
func TestCompareKeys(t *testing.T) {
	key := func(print string, copies ...KeyCopy) KeyDetails {
		d := KeyDetails{Copies: copies}
		d.Key.Fingerprint = print
		for _, c := range copies {
			d.Holders = append(d.Holders, c.Node)
		}
		return d
	}
	on := func(node, label, id string) KeyCopy { return KeyCopy{node, model.Held{Label: label, ID: id}} }
	pair := func(node, label, id string) KeyCopy {
		return KeyCopy{node, model.Held{Class: model.PrivateKey, Label: label, ID: id}}
	}
	for _, c := range []struct {
		name                string
		a, b                KeyDetails
		label, id, together string
		settled             bool
	}{
		{"both names", key("f1", on("node1", "ca", "01")), key("f0", on("node2", "ca", "01")), "ca", "01", "", false},
		{"the ID alone", key("f1", on("node1", "ca", "01")), key("f2", on("node2", "x", "01")), "", "01", "", false},
		{"pairs share a label", key("f1", pair("node1", "ca", "01")), key("f2", pair("node2", "ca", "02")), "", "", "", true},
		{"a pair without an ID does not", key("f1", pair("node1", "ca", "01")), key("f2", pair("node2", "ca", "")), "ca", "", "", false},
		{"nothing", key("f1", on("node1", "ca", "01")), key("f2", on("node2", "x", "02")), "", "", "", true},
		{"no label at all", key("f1", on("node1", "", "01")), key("f2", on("node2", "", "02")), "", "", "", true},
		{"renamed on one of two nodes", key("f1", on("node1", "ca", "01")), key("f2", on("node2", "x", "02"), on("node3", "ca", "03")), "ca", "", "", false},
		{"side by side", key("f1", on("node1", "ca", "01")), key("f2", on("node1", "ca", "02"), on("node2", "ca", "02")), "ca", "", "node1", true},
	} {
		got := CompareKeys(c.a, c.b)
		if got.Label != c.label || got.ID != c.id || got.Together != c.together || got.Settled() != c.settled {
			t.Errorf("%s: %q %q %q, settled %t", c.name, got.Label, got.ID, got.Together, got.Settled())
		}
		if other := CompareKeys(c.b, c.a); other.Keys[0].Key != got.Keys[0].Key || got.Keys[0].Key != c.a.Key {
			t.Errorf("%s: the order depends on who is named first", c.name)
		}
	}
}
