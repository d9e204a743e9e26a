package inventory

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// TestVanishedKeyIsNotWithheld: a key whose handle became invalid during an export is tried again; one that the HSM refuses is not.
func TestVanishedKeyIsNotWithheld(t *testing.T) {
	for why, withheld := range map[error]bool{fmt.Errorf("wrapping: %w", hsm.NoKey): false, errors.New("CKR_KEY_NOT_WRAPPABLE"): true} {
		d := newScanHistory()
		now := time.Now()
		d.obstruct("ca", "ab", why, now)
		if h := d.held("ca", model.Held{Fingerprint: "ab"}, now); (h.Obstacle != "") != withheld {
			t.Errorf("after %v, the obstacle is %q", why, h.Obstacle)
		}
	}
}
