package acts_test

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

// Refusals by the state machine and by the node share one limit, and none is recorded twice.
func TestDenialsAreRecordedOnceAndLimited(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	newUsers(t, h, "carl")
	carl := model.Actor{Kind: model.ByAccount, Name: "carl"}

	for range 3 {
		err := h.Apply(t.Context(), &commands.RemoveAccount{Name: "carl"}, callers.Unreviewed(carl))
		h.Acts.RecordDenial(carl, "node/node1", "DELETE /people/carl", err)
	}
	for range 100 {
		h.Acts.RecordDenial(carl, "node/node1", "GET /audit/export", errors.New("no role"))
	}

	entries := map[string]int{}
	for _, e := range h.State().Audit {
		if e.Actor == carl && e.Alert == model.AlertDenied {
			entries[e.Act]++
		}
	}
	if entries["account.remove"] != 3 || entries[model.NoteDenied] != 7 {
		t.Errorf("the audit log has %v", entries)
	}
}
