package words

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestWaitingIsNotShownAsRefused(t *testing.T) {
	if model.Refuse(needsApproval, 1, "auditor").Code != model.NeedsApproval {
		t.Errorf("the cluster has no reason %q for waiting", needsApproval)
	}

	for reason, want := range map[string]string{needsApproval: "Needs approval", "export-alone": "Refused", "": "Refused"} {
		if got := resultMark(ShownResult(model.Refused, reason)).Word; got != want {
			t.Errorf("the reason %q is shown as %q, want %q", reason, got, want)
		}
	}
}
