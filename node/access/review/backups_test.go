package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestNewRecoveryCodeNamesKeysThatNoNewBackupGets(t *testing.T) {
	sealedKey := firstKey
	sealedKey.Obstacle = "not-extractable"
	sealed := statetest.WithKey(healthy(1), slot, "node1", sealedKey)
	removed := statetest.WithInventory(withoutKey(healthy(1), "node1", firstKey), slot, "node1", func(inv *model.Inventory) {
		inv.Gone = map[string]model.Gone{firstKey.Fingerprint: {Key: firstKey, Confirmed: true}}
	})

	newCode := func(s *state.State) Review {
		return compare(s, changed(s, func(s *state.State) { s.Backup.Code.Public = []byte{2} }))
	}

	for _, s := range []*state.State{sealed, removed} {
		checkSays(t, newCode(s), Keys, "Backups of slot Slot01", "1 key (key-0002). A new backup needs")
		checkSays(t, newCode(s), Keys, "Last backups of slot Slot01", "1 key (key-0001), which no new backup can get")
	}

	gone := changed(healthy(1), func(s *state.State) {
		old := model.Slot{Label: "old", Removed: model.RemovedParts{Keys: map[string]model.RemovedKey{"fp": {Label: "root"}}}}
		s.Removed = map[string]model.Slot{old.ID(): old}
	})
	checkSays(t, newCode(gone), Keys, "Removed tokens of slot old", "1 key (root)")
	checkSays(t, compare(gone, gone), Keys, "Removed tokens of slot old", "")
}
