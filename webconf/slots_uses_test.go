package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// A security officer says what a slot is called and for, and who uses it. From then on the pages offer nothing else, also to crypto officers who
// were not selected, and of two people who change it at once the second is told.
func TestSlotUses(t *testing.T) {
	t.Parallel()
	one := newCluster(t, 1)[0]
	one.administrator(t)
	anna := one.colleague(t, "anna", model.RoleGrant{Role: model.SecurityOfficer}, model.RoleGrant{Role: model.CryptoOfficer})
	carl := one.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	one.slot(t, "ca", model.Generated)
	carl.get("/slots/ca").wants(t, http.StatusOK, "Create key", "All except key escrow")
	carl.get("/slots/ca/uses").wants(t, http.StatusForbidden)
	anna.get("/slots/ca/uses").wants(t, http.StatusOK, "Save purposes and accounts", "Not affected: programs that use the token directly")

	const name = `="Süd", Köln`
	saved := anna.post("/slots/ca/uses", "version", "0", "name", name, "use", "new-ca", "use", "ca", "accounts", "selected", "account", "anna")
	anna.follow(saved).wants(t, http.StatusOK, "has been saved", "=&#34;Süd&#34;, Köln (ca)")
	anna.get("/slots").wants(t, http.StatusOK, "=&#34;Süd&#34;, Köln (ca)", "New CA keys, existing CA keys")
	anna.get("/sync").wants(t, http.StatusOK, "=&#34;Süd&#34;, Köln (ca)")
	page := anna.get("/slots/ca/new-key")
	if !strings.Contains(page.body, `<option value="ca" selected>CA</option>`) {
		t.Errorf("no CA key is offered: %s", page.body)
	}
	if strings.Contains(page.body, "OCSP responder") {
		t.Error("another use is offered")
	}

	if page := carl.get("/slots/ca"); strings.Contains(page.body, "/slots/ca/new-key") {
		t.Error("carl is offered to create keys")
	}
	carl.post("/slots/ca/new-key", "label", "x").wants(t, http.StatusForbidden, "is not one of those that may use slot")
	anna.post("/slots/ca/new-key", "label", "x", "use", "other").wants(t, http.StatusUnprocessableEntity, "does not allow new keys for other purposes")

	for text, values := range map[string][]string{
		"has 300 characters; at most 100 are allowed": {"name", strings.Repeat("ü", 300), "accounts", "all"},
		"Select at least one account":                 {"name", name, "accounts", "selected"},
	} {
		anna.post("/slots/ca/uses", values...).wants(t, http.StatusUnprocessableEntity, text)
	}

	late := anna.post("/slots/ca/uses", "version", "0", "name", "mine", "accounts", "all")
	late.wants(t, http.StatusConflict, "was changed by anna in the meantime")
	if !strings.Contains(late.body, `value="=&#34;Süd&#34;, Köln"`) {
		t.Error("the form does not show what there is now")
	}
	if p := one.State().Slots["ca"].Settings; p.Name != name || len(p.Uses) != 2 || len(p.Selected) != 1 {
		t.Errorf("%+v", p)
	}

	// The API changes what is named, and the console is no account.
	var p model.SlotSettings
	s := newSocket(t, one.web)
	s.ask("PUT", "/slots/ca/uses", map[string]any{"accounts": model.NoAccounts}, http.StatusOK, &p)
	if p.Name != name || len(p.Uses) != 2 || p.Accounts != model.NoAccounts || len(p.Selected) != 0 {
		t.Errorf("%+v", p)
	}
	s.ask("PUT", "/slots/ca/uses", map[string]any{"accounts": model.AllAccounts, "version": 1}, http.StatusConflict, nil)
	s.ask("PUT", "/slots/ca/uses", map[string]any{"uses": []string{"root"}}, http.StatusBadRequest, nil)
	s.ask("POST", "/slots/ca/keys", map[string]any{"label": "x", "use": "ocsp"}, http.StatusConflict, nil)
	anna.post("/slots/ca/new-key", "label", "x").wants(t, http.StatusForbidden, "is not one of those that may use slot")
	s.ask("POST", "/slots/ca/keys", map[string]any{"label": "x"}, http.StatusOK, nil)
	anna.get("/audit").wants(t, http.StatusOK, "Allowed purposes and accounts of a slot set")
}
