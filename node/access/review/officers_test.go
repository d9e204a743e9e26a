package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestSlotWithoutSpareOfficer(t *testing.T) {
	const subject = "Policy on “Destroy key on every node” in slot " + slot
	staffed := func(needs int, officers ...string) *state.State {
		s := healthy(1)
		for _, name := range officers {
			s = withAccount(s, name, model.CryptoOfficer, slot)
		}
		if needs == 0 {
			return s
		}
		policy := model.Policy{Act: "key.destroy", Needs: needs, Role: model.CryptoOfficer, Slot: slot}
		return withSlot(s, func(s *model.Slot) { s.Policies = map[string]model.Policy{policy.Act: policy} })
	}

	for name, c := range map[string]struct {
		before, after *state.State
		want          string
	}{
		"a policy with one officer": {staffed(0, "ann"), staffed(1, "ann"), "no spare officer"},
		"a policy with two":         {staffed(0, "ann", "ben"), staffed(1, "ann", "ben"), ""},
		"more approvals":            {staffed(1, "ann", "ben"), staffed(2, "ann", "ben"), "no spare officer"},
		"the spare one leaves":      {staffed(1, "ann", "ben"), staffed(1, "ann"), "no spare officer"},
		"another change":            {staffed(1, "ann"), staffed(1, "ann"), ""},
	} {
		t.Run(name, func(t *testing.T) { checkSays(t, compare(c.before, c.after), Final, subject, c.want) })
	}
}
