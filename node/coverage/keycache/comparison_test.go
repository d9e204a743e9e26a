package keycache

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// A scan compares the keys that have changed on either side, until the two agree, and no others.
func TestComparison(t *testing.T) {
	token := map[string]model.Held{}
	for i := range 1000 {
		token[strconv.Itoa(i)] = model.Held{Fingerprint: strconv.Itoa(i)}
	}

	var c Comparison
	var pinned []string
	inv := model.Inventory{}.WithKeys(token)
	scan := func(when string, want ...string) {
		t.Helper()
		found, listed := c.Open(token, inv, pinned)
		report := &commands.ReportKeys{}
		for fp, h := range found {
			if h != listed[fp] {
				report.Put = append(report.Put, h)
			}
		}
		c.Settle(found, listed, []*commands.ReportKeys{report})

		both := maps.Clone(found)
		maps.Copy(both, listed)
		if got := slices.Sorted(maps.Keys(both)); !slices.Equal(got, want) {
			t.Fatalf("%s, a scan compares %v, want %v", when, got, want)
		}
	}

	scan("at first", slices.Sorted(maps.Keys(token))...)
	scan("without a change")

	delete(token, "1")
	token["2"] = model.Held{Fingerprint: "2", Label: "renamed"}
	token["new"] = model.Held{Fingerprint: "new"}
	c.Touch("1", "2", "new")
	scan("after changes on the token", "1", "2", "new")
	scan("if the report was lost", "1", "2", "new")
	inv = inv.WithoutKey("1").WithKey("2", token["2"]).WithKey("new", token["new"])
	scan("after the report", "2", "new")
	scan("once they agree")

	inv = inv.WithoutKey("3")
	scan("after a change of the list", "3")
	inv = inv.WithKey("3", token["3"])
	inv.Kept = map[string]bool{"4": true}
	pinned = []string{"5"}
	scan("with a kept and a pinned key", "3", "4", "5")
	inv.Kept = nil
	pinned = nil
	scan("after a key was pinned", "5")
	scan("in the end")

	c.Reset()
	scan("after a reset", slices.Sorted(maps.Keys(token))...)
}
