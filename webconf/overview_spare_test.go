package webconf

import (
	"testing"

	"github.com/keyferry/keyferry/webconf/internal/overview"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// The first steps ask for a spare code once a slot has a key domain.
func TestStepForSpareCode(t *testing.T) {
	for _, c := range []struct {
		domain, spare string
		want          overview.StepState
	}{{"", "", ""}, {"d1", "", overview.Open}, {"d1", "digest", overview.Done}} {
		v := pagetest.SafeSituation()
		slot := v.State.Slots["Slot01"]
		slot.Domain.ID = c.domain
		slot.Domain.Sealed.Spare.Code = c.spare
		v.State.Slots["Slot01"] = slot

		var got overview.StepState
		for _, step := range overview.Of(v, v.Alerts()).FirstSteps("officer") {
			if step.Title == "A spare code" {
				got = step.State
			}
		}
		if got != c.want {
			t.Errorf("%+v: the step is %q", c, got)
		}
	}
}
