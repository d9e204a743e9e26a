package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestNewRecoveryCodeNamesKeysThatNoNewBackupGets(t *testing.T) {
	sealedKey := firstKey
	sealedKey.Obstacle = "not-extractable"
	sealed := statetest.WithKey(healthy(1), slot, "node1", sealedKey)
	removed := statetest.WithInventory(withoutKey(healthy(1), "node1", firstKey), slot, "node1", func(inv *fsm.Inventory) {
		inv.Gone = map[string]fsm.Gone{firstKey.Fingerprint: {Key: firstKey, Confirmed: true}}
	})

	newCode := func(s *fsm.State) Review {
		return compare(s, changed(s, func(s *fsm.State) { s.Backup.Code.Public = []byte{2} }))
	}

	for _, s := range []*fsm.State{sealed, removed} {
		checkSays(t, newCode(s), Keys, "Backups of slot Slot01", "1 key (key-0002). A new backup needs")
		checkSays(t, newCode(s), Keys, "Last backups of slot Slot01", "1 key (key-0001), which no new backup can get")
	}

	gone := changed(healthy(1), func(s *fsm.State) {
		old := fsm.Slot{Label: "old", Former: fsm.Former{Keys: map[string]fsm.FormerKey{"fp": {Label: "root"}}}}
		s.Removed = map[string]fsm.Slot{old.ID(): old}
	})
	checkSays(t, newCode(gone), Keys, "Removed tokens of slot old", "1 key (root)")
	checkSays(t, compare(gone, gone), Keys, "Removed tokens of slot old", "")
}
