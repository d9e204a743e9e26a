package main

import (
	"encoding/json"
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
)

// waitForSeveral expects the key "foreign", with the ID f0, on all nodes of the demo.
func waitForSeveral(t *testing.T, d *testDemo) {
	t.Helper()
	wait := func(args ...string) []string { return append([]string{"wait", "--slot", d.Slots[0].Label}, args...) }
	var all coverage.Readinesses
	out := d.must(t, 2, "", wait("--label", "foreign", "--id", "", "--label", "", "--id", "F0", "-o", "json")...)
	if err := json.Unmarshal([]byte(out), &all); err != nil || !all.Ready || len(all.Nodes) != 3 || len(all.Keys) != 2 || all.Keys[1].Key.Label != "foreign" {
		t.Errorf("two keys: %s, %v", out, err)
	}
	d.says(t, 2, "together on 0 of the required 3 nodes. a,b: no node has reported such a key", "",
		wait("--label", "foreign", "--label", "a,b", "--timeout", "0")...)
	d.says(t, 2, "2 labels and 1 ID do not form pairs", "", wait("--label", "a", "--label", "b", "--id", "f0")...)
}
