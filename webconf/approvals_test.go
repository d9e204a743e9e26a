package webconf

import (
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/slots"
	"golang.org/x/crypto/argon2"
)

// weakHash is testPassword as an account keeps it, with the least cost.
func weakHash() string {
	salt, b64 := []byte("salt of a person"), base64.RawStdEncoding
	return fmt.Sprintf("$argon2id$v=19$m=8,t=1,p=1$%s$%s", b64.EncodeToString(salt), b64.EncodeToString(argon2.IDKey([]byte(testPassword), salt, 1, 8, 1, 32)))
}

// colleague makes a person with the password of the tests, at a hash that costs nothing, and logs them in.
func (a *appliance) colleague(t testing.TB, name string, roles ...model.RoleGrant) *browser {
	t.Helper()
	if _, err := a.Cluster.Apply(t.Context(), &commands.PutAccount{Name: name, Roles: roles, Hash: weakHash(), New: true}, root); err != nil {
		t.Fatal(err)
	}
	b := a.browser(t)
	if r := b.post("/login", "name", name, "password", testPassword); r.status != http.StatusSeeOther {
		t.Fatalf("login of %s: %d\n%s", name, r.status, r.text())
	}
	return b
}

var hashField = regexp.MustCompile(`name="hash" value="([0-9a-f]{64})"`)

// approves clicks on approve, on the page of a request.
func (b *browser) approves(path string) reply {
	b.t.Helper()
	r := b.get(path)
	m := hashField.FindStringSubmatch(r.body)
	if m == nil {
		b.t.Fatalf("nothing to approve on %s: %s", path, r.text())
	}
	return b.post(path+"/approve", "hash", m[1])
}

// TestApprovals: a policy, a request made by trying, who may approve, and what comes of it.
func TestApprovals(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	alice, officer := a.loggedIn(t), model.RoleGrant{Role: model.SecurityOfficer}
	bob, dora := a.colleague(t, "bob", officer), a.colleague(t, "dora", model.RoleGrant{Role: model.Auditor})
	for _, name := range []string{"ejbca", "nginx"} {
		if err := a.Apps.Put(t.Context(), root, model.App{Name: name, Slots: []string{}, Nodes: []string{},
			Restart: model.Restart{Kind: model.RestartNone}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	alice.get("/approvals").wants(t, http.StatusOK, "Nothing waits for you")
	for _, bad := range [][]string{{"act", "app.remove", "needs", "0"}, {"act", "app.remove", "needs", "x"}, {"act", "app.remove", "needs", "-1"},
		{"act", "fly", "needs", "1"},
		{"act", "app.remove", "needs", "5"}, {"act", "app.remove", "needs", "1", "role", "king"}} {
		if len(bad) == 4 {
			bad = append(bad, "role", model.SecurityOfficer)
		}
		if r := alice.post("/policies", bad...); r.status != http.StatusUnprocessableEntity {
			t.Errorf("%q: %d", bad, r.status)
		}
	}
	dora.post("/policies", "act", "app.remove", "needs", "1", "role", model.Auditor).wants(t, http.StatusForbidden)
	alice.follow(alice.post("/policies", "act", "app.remove", "needs", "1", "role", model.SecurityOfficer)).wants(t, http.StatusOK,
		"This action now needs approval: Remove application.")

	r := alice.post("/applications/ejbca/remove", "name", "ejbca")
	request := r.location()
	alice.follow(r).wants(t, http.StatusOK, "This needs the approval of 1 person with the role security-officer", "Waiting for approval by others.")
	if again := alice.post("/applications/ejbca/remove", "name", "ejbca"); again.location() != request || !strings.HasPrefix(request, "/approvals/") {
		t.Errorf("the same again leads to %s, not to %s", again.location(), request)
	}
	if a, b := alice.decisions(), bob.decisions(); a != "0" || b != "1" {
		t.Errorf("the header counts %s for the requester, and %s for the approver", a, b)
	}
	alice.post(request+"/approve", "hash", strings.Repeat("0", 64)).wants(t, http.StatusUnprocessableEntity, "another action")
	hash := a.State().Approvals[strings.TrimPrefix(request, "/approvals/")].Hash
	alice.post(request+"/approve", "hash", hash).wants(t, http.StatusForbidden, "somebody else has to approve it")
	other := a.loggedIn(t)
	other.post(request+"/approve", "hash", hash).wants(t, http.StatusForbidden)
	dora.post(request+"/approve", "hash", hash).wants(t, http.StatusForbidden, "To approve this, dora needs the role")
	bob.get("/approvals").wants(t, http.StatusOK, "Remove application", "ejbca app")
	bob.follow(bob.approves(request)).wants(t, http.StatusOK, "Your approval has been recorded.", "Done with the last approval")
	if _, ok := a.State().Apps["ejbca"]; ok {
		t.Error("the application is there after the approval")
	}
	bob.post(request+"/approve", "hash", hash).wants(t, http.StatusUnprocessableEntity, "is closed already (used)")

	rejected := alice.post("/applications/nginx/remove", "name", "nginx").location()
	bob.follow(bob.post(rejected+"/reject", "reason", "it is <in> use")).wants(t, http.StatusOK, "it is &lt;in&gt; use")
	withdrawn := alice.post("/applications/nginx/remove", "name", "nginx").location()
	bob.post(withdrawn+"/withdraw").wants(t, http.StatusForbidden)
	alice.follow(alice.post(withdrawn+"/withdraw")).wants(t, http.StatusOK, "The request has been withdrawn.")
	for _, path := range []string{"/approvals/none", "/approvals/none/approve", "/approvals/%00"} {
		if r := bob.get(path); r.status != http.StatusNotFound && r.status != http.StatusMethodNotAllowed {
			t.Errorf("%s: %d", path, r.status)
		}
	}
	if _, ok := a.State().Apps["nginx"]; !ok {
		t.Error("an application is removed without approval")
	}
	apiApprovalsTest(t, a, newSocket(t, a.web), bob, alice)
	passwordsThatWait(t, a, alice, bob)
	invitationThatWaits(t, a, newSocket(t, a.web), alice, bob)
}

// apiApprovalsTest asks for approval at the console, which can never approve, and needs one more than people.
func apiApprovalsTest(t *testing.T, a *appliance, s *socket, bob, alice *browser) {
	t.Helper()
	m := s.refused(s.send(remove, "/applications/nginx", "", nil), http.StatusConflict, "needs_approval")
	if !strings.Contains(m, "2 people") {
		t.Errorf("it says %q", m)
	}
	var list []approvals.View
	s.ask(get, "/approvals", nil, http.StatusOK, &list)
	one := list[0]
	if one.State != model.ApprovalWaiting || !one.Mine || one.MayDecide || one.Needs != 2 || one.Asker.Kind != model.ByConsole ||
		!strings.Contains(one.Exactly, `"nginx"`) {
		t.Errorf("the request is %+v", one)
	}
	var v approvals.View
	s.ask(post, "/approvals/"+one.ID+"/withdraw", struct{}{}, http.StatusOK, &v)
	if v.State != model.ApprovalWithdrawn {
		t.Errorf("withdrawn: %+v", v)
	}
	s.refused(s.send(remove, "/applications/nginx", "", nil), http.StatusConflict, "needs_approval")
	s.ask(get, "/approvals", nil, http.StatusOK, &list)
	bob.follow(bob.approves("/approvals/"+list[0].ID)).wants(t, http.StatusOK, "Waiting: 1 of 2", "Requests from the command line need one more")
	alice.follow(alice.approves("/approvals/"+list[0].ID)).wants(t, http.StatusOK, "Done")
	if _, ok := a.State().Apps["nginx"]; ok {
		t.Error("what a console asked for was not done with the approval")
	}
	for _, bad := range []string{`{"needs":0,"role":"auditor"}`, `{"needs":1,"role":"x"}`, `{"needs":99,"role":"auditor"}`, `{"needs":"1"}`} {
		if r := s.send(put, "/policies/node.remove", "application/json", strings.NewReader(bad)); r.status != http.StatusBadRequest {
			t.Errorf("%s: %d", bad, r.status)
		}
	}
	var policies []model.Policy
	s.ask(put, "/policies/account.reset", map[string]any{"needs": 1, "role": model.SecurityOfficer}, http.StatusOK, &policies)
	if len(policies) != 2 {
		t.Errorf("policies: %+v", policies)
	}
	s.refused(s.send(remove, "/policies/account.reset", "", nil), http.StatusConflict, "needs_approval")
}

// passwordsThatWait: a temporary password is shown once, and is good once others have approved it.
func passwordsThatWait(t *testing.T, a *appliance, alice, bob *browser) {
	t.Helper()
	r := alice.post("/people/dora/password")
	r.wants(t, http.StatusOK, "Until then, it cannot be used")
	password := temporary(t, r)
	request := ""
	for id, v := range a.State().Approvals {
		if v.Kind == "account.reset" && v.State == model.ApprovalWaiting {
			request = "/approvals/" + id
		}
	}
	page := bob.get(request)
	if strings.Contains(page.body, "argon2") || strings.Contains(page.body, password) {
		t.Error("the page of the request tells a password or its hash")
	}
	a.browser(t).post("/login", "name", "dora", "password", password).wants(t, http.StatusUnauthorized)
	bob.follow(bob.approves(request)).wants(t, http.StatusOK, "Done")
	if r := a.browser(t).post("/login", "name", "dora", "password", password); r.status != http.StatusSeeOther {
		t.Errorf("the approved password: %d %s", r.status, r.text())
	}
}

// invitationThatWaits: the code is in the one answer that there is, and its life begins with the approval.
func invitationThatWaits(t *testing.T, a *appliance, s *socket, alice, bob *browser) {
	t.Helper()
	if err := a.Approvals.SetPolicy(t.Context(), root, "invite.add", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}
	alice.post("/cluster/invitations", "node", "node8", "hours", "2").wants(t, http.StatusOK, "Valid for 2 h once it is approved",
		"Until then, it cannot be used.")
	var first, i api.Invitation
	s.ask(post, "/cluster/invitations", map[string]any{"node": "node9", "hours": 3}, http.StatusAccepted, &first)
	s.ask(post, "/cluster/invitations", map[string]any{"node": "node9", "hours": 3}, http.StatusAccepted, &i)
	if i.Code == "" || i.Fingerprint == "" || !i.Expires.IsZero() || i.Seconds != 3*3600 || !strings.Contains(i.Waits, "2 people") {
		t.Errorf("the invitation is %+v", i)
	}
	hash, err := model.HashCode(i.Code)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := a.State().Invites[hash]; ok {
		t.Fatal("the invitation is good before it is approved")
	}
	var waiting []string
	for _, v := range a.Approvals.List(root.Actor) {
		if v.Act == "invite.add" && v.Detail == "node9" && v.State == model.ApprovalWaiting {
			waiting = append(waiting, v.ID)
		}
	}
	if len(waiting) != 1 {
		t.Fatalf("%d requests wait for one invitation", len(waiting))
	}
	bob.follow(bob.approves("/approvals/"+waiting[0])).wants(t, http.StatusOK, "Waiting: 1 of 2")
	alice.follow(alice.approves("/approvals/"+waiting[0])).wants(t, http.StatusOK, "Done")
	if made := a.State().Invites[hash]; made.Expires.Sub(made.Created) != 3*time.Hour {
		t.Errorf("approved, the invitation is %+v", made)
	}
}

// TestApprovedIsDone: who has asked is told that it is approved, wherever they look, and does it with one click. What takes a
// code leads to the page where it is entered.
func TestApprovedIsDone(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	alice := a.loggedIn(t)
	bob := a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	if err := a.Slots.Create(t.Context(), root, slots.NewSlot{Label: "CA", Mode: model.Generated}); err != nil {
		t.Fatal(err)
	}
	for _, act := range []string{"slot.rotate", "slot.set-mode"} {
		if err := a.Approvals.SetPolicy(t.Context(), root, act, 1, model.SecurityOfficer, nil); err != nil {
			t.Fatal(err)
		}
	}
	slot := func() slots.View {
		v, err := a.Slots.One("CA")
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	before := slot().CodeSince
	request := alice.post("/slots/CA/rotate").location()
	alice.get("/approvals").wants(t, http.StatusOK, "Nothing waits for you", "Waiting for others", "Waiting: 0 of 1")
	bob.follow(bob.approves(request)).wants(t, http.StatusOK, "alice can run it once")
	alice.get("/approvals").wants(t, http.StatusOK, "Waiting for you", "Replace generated code now CA", "Approved: ready to run")
	bob.get("/approvals").wants(t, http.StatusOK, "Nothing waits for you", "Approved, not run yet")
	if a, b := alice.decisions(), bob.decisions(); a != "1" || b != "0" {
		t.Errorf("the header counts %s for the requester, and %s for the approver", a, b)
	}
	alice.follow(alice.submits(request, "now")).wants(t, http.StatusOK, "The authentication code of slot CA has been replaced on node1")
	if !slot().CodeSince.After(before) {
		t.Error("the code is the one from before")
	}
	alice.get(request).wants(t, http.StatusOK, "Done")
	alice.get("/approvals?sort=-closed").wants(t, http.StatusOK, "Nothing waits for you", "Past requests")
	if alice.decisions() != "0" {
		t.Error("what is done is still to be done")
	}

	withCode := []string{"mode", "manual", "new", testCode, "again", testCode}
	request = alice.post("/slots/CA/mode", withCode...).location()
	bob.approves(request)
	r := alice.get(request)
	r.wants(t, http.StatusOK, "enter exactly the same values again", "Open original page")
	if !strings.Contains(r.body, `href="/slots/CA/mode"`) || strings.Contains(r.body, testCode) {
		t.Errorf("the page of a request with a code: %s", r.body)
	}
	alice.follow(alice.post("/slots/CA/mode", withCode...)).wants(t, http.StatusOK, "CA")
	if slot().Mode != model.Manual {
		t.Errorf("the mode is %s", slot().Mode)
	}
}

var anyHidden = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)">`)

// submits clicks on the button of a form that has hidden fields only, below a heading.
func (b *browser) submits(path, heading string) reply {
	b.t.Helper()
	_, part, _ := strings.Cut(b.get(path).body, `id="`+heading+`"`)
	_, part, found := strings.Cut(part, `<form class="form" method="post" action="`)
	action, part, _ := strings.Cut(part, `"`)
	part, _, _ = strings.Cut(part, "</form>")
	if !found {
		b.t.Fatalf("there is no form below %s on %s", heading, path)
	}
	var fields []string
	for _, m := range anyHidden.FindAllStringSubmatch(part, -1) {
		fields = append(fields, html.UnescapeString(m[1]), html.UnescapeString(m[2]))
	}
	return b.post(html.UnescapeString(action), fields...)
}
