package slots

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestReviewNamesTheHSMBehindAProxy(t *testing.T) {
	t.Parallel()
	slots := new(Slots)
	slots.h = nodetest.Host(t)

	for _, several := range []bool{false, true} {
		behind := []hsm.Config{hsmtest.SoftHSM(t, t.TempDir())}
		if several {
			behind = append(behind, hsmtest.NSS(t, t.TempDir()))
		}

		mod := hsmtest.Start(t, hsmtest.P11KitProxy(t, t.TempDir(), behind...))
		caller, review := nodetest.Consenting(nodetest.Console)
		if err := slots.resolveToken(t.Context(), caller, mod, &seatRecord{}, NewSlot{Label: "ca", Mode: model.Generated}); err != nil {
			t.Fatal(err)
		}

		list, _ := review.Take()
		named := len(list) == 1 && strings.Contains(list[0].Text, "empty slot: SoftHSM")
		if named != several {
			t.Errorf("several makers %t: %+v", several, list)
		}
	}
}
