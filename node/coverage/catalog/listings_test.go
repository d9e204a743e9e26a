package catalog

import "testing"

func TestIncompleteListingIsNoCompleteBackup(t *testing.T) {
	c := Coverage{Known: true, Guards: Good, Keys: []Key{{Status: Good}}}
	if !c.Survives() {
		t.Fatal("all keys and guards are backed up, and that does not count")
	}

	c.Incomplete = []Listing{{Slot: "ca", Node: "node1"}}
	if c.Complete() || c.Survives() {
		t.Error("a token may have further keys, and the backups count as complete")
	}
}
