package slots

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// After a restore, programs still have the code of the lost token. No program has that of custodians, or a generated one.
func TestRestoredTokenMayGetItsWeakCode(t *testing.T) {
	for mode, accepted := range map[string]bool{model.Manual: true, model.Generated: false, model.Shared: false} {
		slot := model.Slot{Vacant: []model.Vacancy{{Node: "node1", Mode: mode}}}
		if err := CheckNewCode(slot, "node1", model.Manual, []byte("12345678")); (err == nil) != accepted {
			t.Errorf("in place of a token in %s mode: %v", mode, err)
		}
	}

	if CheckNewCode(model.Slot{}, "node1", model.Manual, []byte("12345678")) == nil {
		t.Error("a new slot gets a weak code")
	}
}
