package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots"
)

// A token that somebody else creates in a guarded slot waits: the pages say so, and a security officer lets it take part there.
func TestLetTokenTakePart(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	one := nodes[0]
	two := nodes[1]
	one.administrator(t)
	one.slot(t, "rootca", model.Manual)
	carl := one.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	sofie := one.colleague(t, "sofie", model.RoleGrant{Role: model.SecurityOfficer})
	eventually(t, "node2 knows carl", func() bool { _, known := two.State().Accounts["carl"]; return known })
	if err := two.Slots.Create(t.Context(), callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"}),
		slots.NewSlot{Label: "rootca", Mode: model.Manual, Code: []byte(testCode)}); err != nil {
		t.Fatal(err)
	}

	eventually(t, "node1 knows the token of node2", func() bool { return one.State().Slots["rootca"].Seats["node2"].Waits })
	page := carl.get("/slots/rootca")
	page.wants(t, http.StatusOK, "A token is waiting to join this slot",
		"carl created it, and people enter its authentication code there; on node1, only people have the code.")
	if strings.Contains(page.body, "Admit node2") {
		t.Error("a crypto officer is offered what he may not do")
	}

	carl.post("/slots/rootca/admit", "node", "node2").wants(t, http.StatusForbidden)
	sofie.get("/alerts").wants(t, http.StatusOK, "node2 has not been admitted to slot rootca yet.")
	sofie.get("/approvals").wants(t, http.StatusOK, "Waiting for you", "Admit node2 Slot rootca")
	sofie.get("/slots/rootca").wants(t, http.StatusOK, "Admit node2")
	sofie.follow(sofie.post("/slots/rootca/admit", "node", "node2")).wants(t, http.StatusOK, "node2 has been admitted to slot rootca")
	if !one.State().Slots["rootca"].Takes("node2") {
		t.Error("it does not take part")
	}
	sofie.post("/slots/rootca/admit", "node", "node2").wants(t, http.StatusUnprocessableEntity, "takes part in slot")
}
