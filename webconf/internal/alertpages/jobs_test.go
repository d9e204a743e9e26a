package alertpages

import (
	"testing"

	"github.com/keyferry/keyferry/node/base/acts"
)

func TestActivationIsNotDoneWhileClosed(t *testing.T) {
	for result, want := range map[string]string{acts.Opened: "Done", acts.Waits: "Waiting for custodians", acts.Unreachable: "Not all activated"} {
		j := acts.Job{State: acts.JobDone, Openings: []acts.Opening{{Result: acts.Opened}, {Result: result}}}
		if got := jobOutcome(j).Word; got != want {
			t.Errorf("%s: %s", result, got)
		}
	}
}
