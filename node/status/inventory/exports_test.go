package inventory

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestExportedKeyNamesItsRecipient(t *testing.T) {
	s := statetest.New(1, 1, 2, now)
	fp := testKey(0).Fingerprint
	s.Exported = map[string]model.Exported{fp + " 0b0b": {Key: fp, Slot: slot, Recipient: "kms", Fingerprint: "0b0b", Time: now, Result: model.Done}}

	var noted []string
	for _, k := range inventoryOf(s).Keys {
		if slices.Contains(k.Notes, `Exported to "kms" (SHA-256 0b0b) on 2027-03-01.`) {
			noted = append(noted, k.Fingerprint)
		}
	}
	if !slices.Equal(noted, []string{fp}) {
		t.Errorf("the keys with the note are %q, want only %s", noted, fp)
	}
}
