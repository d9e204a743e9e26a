package explain

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestFingerprintFollowsItsLabel(t *testing.T) {
	now := time.Now()
	slot := statetest.Slot(0)
	fp := statetest.Key(slot, 0, now).Fingerprint

	got := namedKeys(statetest.New(1, 1, 1, now), access.Grant{Slot: slot, KeyNames: []string{fp, "web"}})
	if want := []string{"key-0001 (" + fp[:16] + ")", "web"}; !slices.Equal(got, want) {
		t.Errorf("the names are %q, want %q", got, want)
	}
}
