package backups

import (
	"strings"
	"testing"
)

func TestCaveatAdvisesNothingThatIsSet(t *testing.T) {
	for set, want := range map[bool]string{false: "set other_machine", true: "other_machine has no effect"} {
		if got := (Trial{Target: "nas", Local: true, OtherMachine: set}).Caveat(); !strings.Contains(got, want) {
			t.Errorf("with other_machine = %v, the caveat is %q", set, got)
		}
	}
}
