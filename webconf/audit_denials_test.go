package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestRefusalsForLackOfRoleAreInAuditLog(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	one := nodes[0]
	one.administrator(t)
	vera := one.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})

	denials := func() (details []string) {
		for _, e := range one.State().Audit {
			if e.Act == model.NoteDenied && e.Actor.Name == "vera" && e.Alert == model.AlertDenied {
				details = append(details, e.Detail)
			}
		}
		return details
	}

	vera.get("/people").wants(t, http.StatusOK)
	if got := denials(); len(got) > 0 {
		t.Fatalf("a page that hides its buttons has caused %q", got)
	}

	vera.post("/new-slot", "label", "payments").wants(t, http.StatusForbidden)
	if got := denials(); len(got) != 1 || !strings.HasPrefix(got[0], "POST /new-slot, from 127.0.0.1: you need the role") {
		t.Fatalf("after a form, the audit log has %q", got)
	}

	vera.post("/on/node2/new-slot", "label", "payments").wants(t, http.StatusForbidden)
	nodetest.Eventually(t, "the refusal for another node is recorded", func() bool { return len(denials()) == 2 })

	for range 30 {
		vera.get("/new-slot").wants(t, http.StatusForbidden)
	}
	if got := denials(); len(got) > 11 {
		t.Errorf("32 refusals have %d entries", len(got))
	}
}
