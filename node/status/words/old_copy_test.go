package words

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// The warning names each setting that prevents the switch which it advises.
func TestOldCopyWarningNamesObstacles(t *testing.T) {
	for name, p := range map[string]fsm.SyncPolicy{
		"non-extractable keys":       {Seal: true},
		"deletions":                  {Deletions: 60},
		"data objects":               {Data: true},
		"certificates without a key": {Certificates: true},
	} {
		p.Mode = fsm.ByHand
		if err := fsm.CheckSync(p); err == nil || !strings.Contains(OldCopyWarning("a"), name) {
			t.Errorf("%s: the switch gives %v, and the warning is %q", name, err, OldCopyWarning("a"))
		}
	}
}

func TestUnmarkedTokens(t *testing.T) {
	plain := fsm.Wrapping{}
	device := fsm.Wrapping{Family: "yubihsm"}
	shared := fsm.Wrapping{KeyRing: "ring"}
	for name, c := range map[string]struct {
		mode   string
		tokens []fsm.Wrapping
		want   string
	}{
		"ordinary tokens":     {fsm.Automatic, []fsm.Wrapping{plain, plain}, ""},
		"devices":             {fsm.OnApproval, []fsm.Wrapping{device, device, plain}, "a b"},
		"the only device":     {fsm.Automatic, []fsm.Wrapping{device}, ""},
		"by package file":     {fsm.ByHand, []fsm.Wrapping{device, device}, ""},
		"two nodes see one":   {fsm.Automatic, []fsm.Wrapping{plain, shared, shared}, "b c"},
		"all nodes see those": {fsm.Automatic, []fsm.Wrapping{shared, shared}, ""},
	} {
		slot := fsm.Slot{Sync: fsm.SyncPolicy{Mode: c.mode}, Seats: map[string]fsm.Seat{}}
		for i, w := range c.tokens {
			slot.Seats[string(rune('a'+i))] = fsm.Seat{Wrapping: w}
		}

		nodes := UnmarkedTokens(slot)
		if got := strings.Join(nodes, " "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if warning := OldCopyWarning(nodes...); strings.Contains(warning, "package files") != (c.want != "") {
			t.Errorf("%s: the warning is %q", name, warning)
		}
	}
}
