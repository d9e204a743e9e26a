package webconf

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
)

// TestRestoreUnderPolicies: the form names the four people who have to restore together. The slot comes back in its mode, and the
// signing client with an approval.
func TestRestoreUnderPolicies(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	b.follow(b.post("/new-slot", "label", "CA", "mode", "manual", "code", testCode, "again", testCode)).wants(t, http.StatusOK, "Slot CA is ready")
	if _, err := a.Signing.Add(t.Context(), root, signing.NewClient{Name: "build", Slot: "CA", AllKeys: true}); err != nil {
		t.Fatal(err)
	}

	for name, role := range map[string]string{"olga": model.SecurityOfficer, "otto": model.SecurityOfficer, "ute": model.Auditor} {
		a.colleague(t, name, model.RoleGrant{Role: role})
	}

	code := shownCode.FindString(b.post("/backups/code").body)
	b.follow(b.post("/backups/code/confirm", "code", code)).wants(t, http.StatusOK, "The recovery code is correct")
	for _, p := range []*commands.SetPolicy{{Act: "escrow.recover", Needs: 2, Role: model.SecurityOfficer}, {Act: "signing.add", Needs: 1, Role: model.Auditor}} {
		if _, err := a.Cluster.Apply(t.Context(), p, root); err != nil {
			t.Fatal(err)
		}
	}
	file := b.post("/backups/file").body
	a.Node().Close()

	fresh, empty := newAppliance(t, "node9")
	b = withCode(t, fresh, empty)
	b.upload("/restore/file", "package", "pki.tar", file).wants(t, http.StatusSeeOther)
	b.follow(b.post("/restore/code", "code", code)).wants(t, http.StatusOK, "4 people have to take part", "Password of person 4", "build")
	var people []string
	for i, name := range []string{testAccount, "olga", "otto", "ute"} {
		people = append(people, fmt.Sprint("name", i+1), name, fmt.Sprint("password", i+1), testPassword)
	}

	b.post("/restore", people[:4]...).wants(t, http.StatusUnprocessableEntity, "add olga, otto, ute")
	b.post("/restore", people...).wants(t, http.StatusSeeOther)
	b.arrives()
	var err error
	if fresh.Member, err = empty.Member(); err != nil {
		t.Fatal(err)
	}
	b = fresh.loggedIn(t)

	form := b.get("/new-slot?label=CA")
	form.wants(t, http.StatusOK, "Before the restore, the token of node1 was in manual mode")
	if !strings.Contains(form.body, `value="manual" checked`) {
		t.Error("the form does not propose the mode that the slot had")
	}
	b.send("/new-slot", "label", "CA", "mode", "generated").wants(t, http.StatusConflict, "Slot CA was in manual mode before the restore")

	b.get("/signing-clients").wants(t, http.StatusOK, "Closed by the restore of the cluster", "Open build")
	asked := b.post("/signing-clients/resume", "name", "build")
	b.follow(asked).wants(t, http.StatusOK, "Open client")
	ute := fresh.browser(t)
	ute.post("/login", "name", "ute", "password", testPassword).wants(t, http.StatusSeeOther)
	ute.approves(asked.location()).wants(t, http.StatusSeeOther)
	if left := fresh.State().ClientsClosedByEvents(); len(left) > 0 {
		t.Errorf("still suspended: %v", left)
	}
}
