package words

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// The warning names each setting that prevents the switch which it advises.
func TestOldCopyWarningNamesObstacles(t *testing.T) {
	for name, p := range map[string]model.SyncPolicy{
		"non-extractable keys":       {Seal: true},
		"deletions":                  {Deletions: 60},
		"data objects":               {Data: true},
		"certificates without a key": {Certificates: true},
	} {
		p.Mode = model.ByHand
		if err := model.CheckSync(p); err == nil || !strings.Contains(OldCopyWarning("a"), name) {
			t.Errorf("%s: the switch gives %v, and the warning is %q", name, err, OldCopyWarning("a"))
		}
	}
}

func TestUnmarkedTokens(t *testing.T) {
	plain := model.Wrapping{}
	device := model.Wrapping{Family: "yubihsm"}
	shared := model.Wrapping{KeyRing: "ring"}
	for name, c := range map[string]struct {
		mode   string
		tokens []model.Wrapping
		want   string
	}{
		"ordinary tokens":     {model.Automatic, []model.Wrapping{plain, plain}, ""},
		"devices":             {model.OnApproval, []model.Wrapping{device, device, plain}, "a b"},
		"the only device":     {model.Automatic, []model.Wrapping{device}, ""},
		"by package file":     {model.ByHand, []model.Wrapping{device, device}, ""},
		"two nodes see one":   {model.Automatic, []model.Wrapping{plain, shared, shared}, "b c"},
		"all nodes see those": {model.Automatic, []model.Wrapping{shared, shared}, ""},
	} {
		slot := model.Slot{Sync: model.SyncPolicy{Mode: c.mode}, Seats: map[string]model.Seat{}}
		for i, w := range c.tokens {
			slot.Seats[string(rune('a'+i))] = model.Seat{Wrapping: w}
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
