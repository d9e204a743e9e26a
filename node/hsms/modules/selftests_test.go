package modules

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

func TestNodeRepeatsNoTestThatCrashesTheModule(t *testing.T) {
	now := time.Now()
	m := &Modules{started: now}
	for _, crashed := range []bool{false, true} {
		old := testResult{Time: now.Add(-2 * retestInterval),
			Abilities: []hsm.Ability{{Name: hsm.AgreeInside, Crashed: crashed}, {Name: hsm.KeepDomain, Crashed: crashed}}}

		for when, repeated := range map[string]bool{
			"without policies":     old.due(time.Time{}),
			"after an activation":  old.due(now),
			"after the next start": m.mayHaveNewSettings(old),
		} {
			if repeated == crashed {
				t.Errorf("%s: crashed is %t, and repeated is %t", when, crashed, repeated)
			}
		}
	}
}
