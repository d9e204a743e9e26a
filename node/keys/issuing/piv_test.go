package issuing

import (
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

func TestConfirmationIsForOnePIVSlot(t *testing.T) {
	for _, a := range []hsm.PIVSlot{{Unsure: true}, {Contents: "0123456789abcdef"}} {
		b := a
		a.Name = "9a"
		b.Name = "9d"
		if first, second := describePIVSlot(a).Replaces, describePIVSlot(b).Replaces; first == "" || first == second {
			t.Errorf("9a is confirmed with %q, and 9d with %q", first, second)
		}
	}
}
