package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestConflictProblems(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Situation)
		want   int
	}{
		"both stay":                {func(*Situation) {}, 1},
		"a deletion is postponed":  {func(v *Situation) { v.Coverage[0].Deletion = &coverage.Deletion{Postponed: true} }, 1},
		"a deletion is followed":   {func(v *Situation) { v.Coverage[0].Deletion = &coverage.Deletion{} }, 0},
		"the old one is destroyed": {func(v *Situation) { v.State.Destroyed = map[string]model.Destruction{"old ca": {}} }, 0},
		"both are accepted": {func(v *Situation) {
			v.Coverage[0].Accepted = &model.Acceptance{}
			v.Coverage[1].Accepted = &model.Acceptance{}
		}, 0},
	} {
		v := &Situation{State: new(state.State), Coverage: []coverage.KeyCoverage{
			{Slot: "ca", Key: coverage.KeyName{Label: "signKey", Fingerprint: "old"}, Others: map[string]string{"node1": "new"}},
			{Slot: "ca", Key: coverage.KeyName{Label: "signKey", Fingerprint: "new"}, Others: map[string]string{"node2": "old", "node3": "old"}},
		}}
		c.change(v)
		if list := v.conflictProblems(); len(list) != c.want || (c.want > 0 && !strings.HasSuffix(list[0].Text, "slot ca: signKey.")) {
			t.Errorf("%s: %+v", name, list)
		}
	}
}
