package webconf

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// TestForwardableRoutes: no route that must stay with the node of the login is forwardable.
func TestForwardableRoutes(t *testing.T) {
	never := regexp.MustCompile(`^/(on|results|login|logout|setup|account|people|new-person|provider|approvals|policies|signing|cluster|activate|backups/(code|cards|accounts)|identity/(trust|offline|keys/owner))\b`)
	local := []model.Permission{base.Public, base.LoggedIn, model.MayApprove, model.MayManageAccounts}
	for _, r := range consoleRoutes() {
		if r.Forwards() && (never.MatchString(r.Path) || slices.Contains(local, r.Permission)) {
			t.Errorf("%s must not be forwarded", r.Key())
		}
	}
}

// oneLogin is three nodes, and a person who is logged in on the first.
type oneLogin struct {
	one, two, three *appliance
	alice           *browser
}

func TestOneLogin(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 3)
	nodes[0].administrator(t)

	o := oneLogin{nodes[0], nodes[1], nodes[2], nodes[0].loggedIn(t)}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"selected nodes", o.selectedNodes},
		{"wrong code", o.wrongCode},
		{"mixed modes", o.mixedModes},
		{"pages", o.pages},
		{"packages", o.packages},
		{"backups", o.backups},
		{"policy", o.policy},
		{"logins", o.logins},
		{"refusing nodes", o.refusingNodes},
		{"permissions", o.permissions},
		{"hostile node", o.hostileNode},
		{"offline and removed", o.offline},
	} {
		t.Run(step.name, func(t *testing.T) { o.alice.t = t; step.run(t) })
	}

	for _, a := range nodes {
		if all := a.log.String() + fmt.Sprint(a.State().Audit); strings.Contains(all, testCode) || strings.Contains(all, "correct+horse") {
			t.Errorf("the code is in a log of %s", a.Name())
		}
	}
}

func (o oneLogin) apply(t *testing.T, cmd commands.Command) {
	t.Helper()
	if _, err := o.one.Cluster.Apply(t.Context(), cmd, root); err != nil {
		t.Fatal(err)
	}
}

// selecting adds the fields of the template "onnodes" to a form.
func selecting(form, page, nodes string, fields ...string) []string {
	fields = append(fields, base.OnFormField, form, base.OnPageField, page)
	for name := range strings.FieldsSeq(nodes) {
		fields = append(fields, base.OnField, name)
	}
	return fields
}

func (r reply) has(t *testing.T, markup ...string) {
	t.Helper()
	for _, want := range markup {
		if !strings.Contains(r.body, want) {
			t.Errorf("no %s in: %.1500s", want, r.text())
		}
	}
}

func (o oneLogin) selectedNodes(t *testing.T) {
	create := func(nodes, label, again string) reply {
		return o.alice.post("/new-slot", selecting("slot", "/new-slot", nodes, "label", label, "mode", model.Manual, "code", testCode, "again", again)...)
	}
	o.alice.follow(create("", "payments", testCode)).wants(t, http.StatusUnprocessableEntity, "Select at least one node.")
	create("node1 node9", "payments", testCode).wants(t, http.StatusBadRequest, "there is no node")
	create("node1 node2", "payments", "another").wants(t, http.StatusUnprocessableEntity, "The two entries")
	create("node1 node2", "", testCode).wants(t, http.StatusUnprocessableEntity, "There is a problem")
	back := o.alice.follow(create("node2 node3", "payments", "another"))
	back.wants(t, http.StatusUnprocessableEntity, "The two entries")
	back.has(t, `value="payments"`)
	if strings.Contains(back.body, testCode) || len(o.one.State().Slots) > 0 {
		t.Fatal("a form that was sent back shows its code, or has created a slot")
	}

	// These nodes have no slot yet, and so no sealing key in the state.
	o.alice.follow(create("node3 node2", "payments", testCode)).wants(t, http.StatusOK, "Slot payments is ready on node2 and node3.")
	mixed := create("node1 node2", "payments", testCode)
	o.alice.follow(mixed).wants(t, http.StatusOK, "Done on 1 of 2 nodes", "node1 Done", "node2 Refused")
	o.alice.follow(mixed).has(t, `href="/on/node2/new-slot"`)
	if seats := o.one.State().Slots["payments"].Seats; len(seats) != 3 {
		t.Fatalf("seats: %v", seats)
	}

	o.one.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer}).get(mixed.location()).wants(t, http.StatusNotFound)
	if !slices.ContainsFunc(o.one.State().Audit, func(e model.Entry) bool {
		return e.Act == model.NoteForwarded && e.Node == "node3" && e.Actor.Name == testAccount &&
			strings.HasPrefix(e.Detail, "through node1: form /new-slot, from 127.0.0.1")
	}) {
		t.Error("the audit log does not show through which node the slot was created")
	}
	o.alice.post("/on/node2/slots/payments/deactivate", base.OnField, "node3").wants(t, http.StatusBadRequest, "acts only on that node")
}

func (o oneLogin) wrongCode(t *testing.T) {
	const all = "node1 node2 node3"
	send := func(action, nodes string, fields ...string) reply {
		return o.alice.post("/slots/payments/"+action, selecting(action, "/slots/payments", nodes, fields...)...)
	}

	attempts := func(name string) (n int) {
		for _, e := range o.one.State().Audit {
			if e.Act == model.NoteForwarded && e.Node == name && strings.Contains(e.Detail, "/activate") {
				n++
			}
		}
		return n
	}

	o.alice.follow(send("deactivate", all)).wants(t, http.StatusOK, "deactivated on node1, node2 and node3.")
	if r := send("activate", all, "code", "a typing error"); !strings.Contains(r.text(), "not tried on the other nodes") ||
		attempts("node2")+attempts("node3") > 0 {
		t.Errorf("a wrong code has left node1: %s", r.text())
	}
	if r := o.alice.follow(send("activate", "node2 node3", "code", "a typing error")); !strings.Contains(r.text(), "node2: ") ||
		attempts("node2") != 1 || attempts("node3") > 0 {
		t.Errorf("a wrong code was not tried on node2 alone: %s", r.text())
	}

	eventually(t, "all tokens are known to be closed", func() bool {
		return strings.Contains(o.alice.get(paths.Activation).text(), "Tried on node1, node2 and node3 in turn")
	})

	started := o.alice.post("/activate", slotpages.CodeField("payments", ""), "a typing error")
	if _, err := o.one.Jobs.Await(t.Context(), path.Base(started.location())); err != nil {
		t.Fatal(err)
	}

	o.alice.follow(started).wants(t, http.StatusOK, "node1 Not activated", "node2 Not tried", "node3 Not tried")
	done := send("activate", all, "code", testCode)
	o.alice.follow(done).has(t, "<p>Slot payments is active on node1, node2 and node3.</p>")
	if done.location() != "/slots/payments" {
		t.Errorf("success leads to %s", done.location())
	}
}

func (o oneLogin) mixedModes(t *testing.T) {
	const page = "/slots/payments/mode"
	send := func(fields ...string) reply {
		return o.alice.post(page, selecting("mode", page, "node1 node2 node3", fields...)...)
	}

	o.alice.follow(o.alice.post("/on/node2"+page, "mode", model.Generated, "old", testCode)).wants(t, http.StatusOK, "no longer works")
	tooLong := strings.Repeat("plum river 4711 ", 20) // only the node with the token knows its limit
	send("mode", model.Manual, "new", tooLong, "again", tooLong).wants(t, http.StatusUnprocessableEntity, "node2: ")
	results := o.alice.follow(send("mode", model.Manual, "new", testCode, "again", testCode))
	results.wants(t, http.StatusOK, "Done on 1 of 3 nodes (2 needed no change)", "node1 No change needed", "node2 Done", "node3 No change needed",
		"keeps its own authentication code. The new authentication code that you entered was not set there, because that needs the current one.")
	if againLink.MatchString(results.body) {
		t.Error("a node that needs no change counts as remaining")
	}

	for _, alone := range []string{page, "/on/node2" + page} {
		o.alice.post(alone, "mode", model.Manual, "new", testCode, "again", testCode).wants(t, http.StatusUnprocessableEntity, "is already in manual mode")
	}

	// With the current code, the nodes that are in manual mode get the new one too. Changing it back proves that all have it.
	const other = "another horse 2"
	o.alice.follow(o.alice.post("/on/node2"+page, "mode", model.Generated, "old", testCode)).wants(t, http.StatusOK, "no longer works")
	o.alice.get(page).wants(t, http.StatusOK, "enter it to set the new code on node1 and node3 too")
	for _, codes := range [][2]string{{testCode, other}, {other, testCode}} {
		if done := send("mode", model.Manual, "old", codes[0], "new", codes[1], "again", codes[1]); done.location() != "/slots/payments" {
			t.Fatalf("not done on all nodes: %s", o.alice.follow(done).text())
		}
	}
}

var (
	mainPart   = regexp.MustCompile(`(?s)<h1.*</main>`)
	formAction = regexp.MustCompile(`action="([^"]*)"`)
	formWithID = regexp.MustCompile(`<form[^>]* id=`)
)

// pages: each page loses nothing on its way from another node, and each of its forms can be sent.
func (o oneLogin) pages(t *testing.T) {
	direct := o.two.loggedIn(t)
	for _, r := range consoleRoutes() {
		page := strings.ReplaceAll(r.Path, ":label", "payments")
		if r.Method != get || !r.Forwards() || strings.Contains(page, ":") {
			continue
		}

		want := direct.get(page)
		got := o.alice.get(paths.On("node2", page))
		if got.status != want.status {
			t.Errorf("%s: %d, and at node2 %d", page, got.status, want.status)
		}
		if got.status != http.StatusOK || got.header.Get("Content-Disposition") != "" {
			continue
		}

		got.wants(t, http.StatusOK, "on node2")
		shown := mainPart.FindString(got.body)
		if title, _, _ := strings.Cut(shown, "</h1>"); strings.Count(title, "node2") != 1 {
			t.Errorf("%s does not name the node once: %s", page, title)
		}

		drawn, err := o.ask(t, o.one.State().Accounts[testAccount], get, page)
		if err != nil || drawn.Page == nil {
			t.Fatalf("%s: %+v, %v", page, drawn, err)
		}

		blocks := drawn.Page.Lead + drawn.Page.Actions + drawn.Page.Content
		shown = strings.ReplaceAll(shown, `<input type="submit" hidden`, "") // this node adds the buttons for Enter
		for _, tag := range []string{"<h2", "<table", "<form", "<input", "<select", "<button", "<details"} {
			if a, b := strings.Count(shown, tag), strings.Count(blocks, tag); a != b {
				t.Errorf("%s: %d times %s, and node2 has drawn %d", page, a, tag, b)
			}
		}

		if strings.Contains(blocks, `href="https://127.`) {
			t.Errorf("%s links to the address of a node", page)
		}

		for _, m := range formAction.FindAllStringSubmatch(shown, -1) {
			action, _, _ := strings.Cut(html.UnescapeString(m[1]), "?")
			action, _, _ = strings.Cut(strings.TrimPrefix(action, "/on/node2"), "#")
			if !o.one.web.console.RouteOf(post, action).Forwards() && o.one.web.console.RouteOf(get, action).Path == "" {
				t.Errorf("%s has the form %s, which cannot be sent through another node", page, m[1])
			}
		}

		if formWithID.MatchString(mainPart.ReplaceAllString(got.body, "")) {
			t.Error("a form of the frame has an ID, so that another node's page can add fields to it")
		}
	}

	o.alice.get("/hsm").has(t, `href="/on/node2/hsm"`)
	o.alice.get("/people").has(t, `href="/cluster/nodes/node2"`)
	for from, to := range map[string]string{
		"/on/node1/hsm?a=b":        "/hsm?a=b",
		"/on/node2/people":         "/people",
		"/on/node2/on/node3/hsm":   "/on/node3/hsm",
		"/on/node1//other.example": "/",
	} {
		if got := o.alice.get(from).location(); got != to {
			t.Errorf("%s leads to %q", from, got)
		}
	}

	o.alice.get("/on/node9/hsm").wants(t, http.StatusNotFound, "no node")
	o.alice.get("/on/node2/jobs/none").wants(t, http.StatusNotFound, "on node2")
	o.alice.post("/on/node2/account/password").wants(t, http.StatusConflict, "cannot be sent through another node")
	o.alice.post("/on/node2/new-slot", "label", strings.Repeat("x", base.MaxForm)).wants(t, http.StatusRequestEntityTooLarge)
}

// packages carries a key from node2 to node3 without leaving node1.
func (o oneLogin) packages(t *testing.T) {
	o.apply(t, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByHand}})
	generate(t, o.two.application(t, "payments"), ecKey("one"))
	eventually(t, "a key can travel to node3", func() bool {
		p, err := o.two.Sync.Plan("payments", []string{"node3"})
		return err == nil && len(p.Keys) == 1 && p.Receivers[0].Problem == "" && p.Receivers[0].Lacks == 1
	})

	finish := func(a *appliance, r reply) acts.Job {
		t.Helper()
		job, err := a.Jobs.Await(t.Context(), path.Base(r.location()))
		if err != nil || job.State != acts.JobDone || r.location() != paths.On(a.Name(), paths.Job(job.ID)) {
			t.Fatalf("%s: %+v, %v: %s", r.location(), job, err, r.text())
		}
		return job
	}

	digest := finish(o.two, o.alice.post("/on/node2/sync/packages", "slot", "payments", "to", "node3", "to", "node1")).Result
	file := o.alice.get(paths.On("node2", paths.Package(digest)+"/file"))
	if fmt.Sprintf("%x", sha256.Sum256([]byte(file.body))) != digest || !strings.HasPrefix(file.header.Get("Content-Disposition"), "attachment; filename=") {
		t.Fatalf("the download: %d, %v", file.status, file.header)
	}

	o.alice.upload("/on/node3/sync/uploads", "package", "a", strings.Repeat("no package ", 100_000)).
		wants(t, http.StatusUnprocessableEntity, "There is a problem", "on node3")
	uploaded := o.alice.upload("/on/node3/sync/uploads", "package", "a", file.body)
	o.alice.follow(uploaded).wants(t, http.StatusOK, "has been uploaded", "on node3")

	// A receiver that takes nothing through node1 is named, and not offered.
	o.three.Node().Reconfigure(node.Config{RefuseForwarded: true})
	previews := o.alice.follow(o.alice.upload("/sync/uploads?to=receivers", "package", "a", file.body))
	previews.wants(t, http.StatusOK, "The upload to node3 has not succeeded", "configured to refuse", "node1 1 key to import")
	if on := selectedNodes(previews); !slices.Equal(on, []string{"node1"}) {
		t.Errorf("the import is offered on %v", on)
	}
	o.three.Node().Reconfigure(node.Config{})

	started := o.alice.post(uploaded.location() + "/import")
	finish(o.three, started)
	o.alice.follow(started).has(t, "not imported on node1 yet", `href="/on/node1/sync"`)

	// An import that has only begun is not done: this one ends with a conflict.
	generate(t, o.one.application(t, "payments"), ecKey("one"))
	mixed := o.alice.post(paths.Package(digest)+"/import", selecting("import", "", "node1 node3", "wait", "yes")...)
	o.alice.follow(mixed).wants(t, http.StatusOK, "node1 Failed", "1 conflict", "node3 Done")
}

func (o oneLogin) backups(t *testing.T) {
	code, err := o.one.Backups.NewCode(root.Actor, false)
	if err == nil {
		err = o.one.Backups.ConfirmCode(t.Context(), root, slices.Clone(code))
	}
	if err != nil {
		t.Fatal(err)
	}

	o.alice.follow(o.alice.post("/backups", base.OnField, "node1", base.OnField, "node2")).wants(t, http.StatusOK, "Done on node1 and node2.")
	file := o.alice.post("/on/node2/backups/file")
	if name := file.header.Get("Content-Disposition"); !strings.Contains(name, "node2") {
		t.Fatalf("%d, %s: %.300s", file.status, name, file.text())
	}
	opened := o.alice.sendTo(paths.On("node3", base.RestoreKeysPath), []byte(file.body), string(code))
	o.alice.follow(opened).wants(t, http.StatusOK, "on node3", "payments")
}

func (o oneLogin) policy(t *testing.T) {
	carol := o.one.colleague(t, "carol", model.RoleGrant{Role: model.SecurityOfficer})
	o.apply(t, &commands.SetPolicy{Act: "slot.create", Needs: 1, Role: model.SecurityOfficer})
	results := o.alice.post("/new-slot", selecting("slot", "/new-slot", "node1 node2", "label", "vault", "mode", model.Generated)...)
	o.alice.follow(results).wants(t, http.StatusOK, "Done on 0 of 2 nodes", "node1 Waiting for approval", "node2 Waiting for approval", "one form runs")
	request := o.alice.post("/on/node2/new-slot", "label", "vault", "mode", model.Generated).location()
	if _, created := o.two.State().Slots["vault"]; created || !strings.HasPrefix(request, "/approvals/") {
		t.Fatalf("the policy does not hold: %s", request)
	}

	carol.approves(request)
	rejected := o.alice.post("/new-slot", "label", "vault", "mode", model.Generated).location()
	carol.follow(carol.post(rejected+"/reject", "reason", "not here")).wants(t, http.StatusOK, "Rejected by carol")
	decided := o.alice.follow(results)
	decided.wants(t, http.StatusOK, "node1 Rejected", "node2 Approved: ready to run")
	decided.has(t, `&amp;on=node2">Run on the approved nodes`, `&amp;on=node1">Try again`)
	repeat := paths.On("node2", "/repeat/"+path.Base(request))
	o.alice.get(request).has(t, `href="`+repeat+`"`)
	o.alice.get(repeat).has(t, `action="/on/node2/new-slot"`, `name="label" value="vault"`)
	if to := carol.get(repeat).location(); to != request {
		t.Errorf("somebody else is led to %q", to)
	}

	o.alice.follow(o.alice.post("/on/node2/new-slot", "label", "vault", "mode", model.Generated)).wants(t, http.StatusOK, "ready on node2")
	o.alice.follow(results).wants(t, http.StatusOK, "node2 Approved and run")
	o.alice.get(request).wants(t, http.StatusOK, "Done by alice.", "(you) for node2")
	carol.approves(o.alice.post("/policies/remove", "act", "slot.create").location())
}

// ask sends a request as node1 would if it checked nothing itself.
func (o oneLogin) ask(t *testing.T, as model.Account, method, uri string) (forward.Answer, error) {
	a, file, err := o.one.Forward.Send(t.Context(), "node2", forward.Request{Method: method, URI: uri,
		Login: forward.Login{Account: as.Name, Hash: as.Hash, Epoch: as.SessionEpoch}}, http.NoBody)
	if file != nil {
		t.Errorf("%s answers with a file", uri)
		file.Close()
	}
	return a, err
}

func (o oneLogin) logins(t *testing.T) {
	roles := []model.RoleGrant{{Role: model.CryptoOfficer}}
	for name, c := range map[string]struct {
		change commands.Command
		reason string
	}{
		"unchanged": {nil, ""},
		"disabled":  {&commands.PutAccount{Name: "disabled", Roles: roles, Disabled: true}, "does not accept your login"},
		"ended":     {&commands.EndSessions{Name: "ended"}, "does not accept your login"},
		"removed":   {&commands.RemoveAccount{Name: "removed"}, "does not accept your login"},
		"temporary": {nil, "is temporary"},
	} {
		o.apply(t, &commands.PutAccount{Name: name, Roles: roles, Hash: weakHash(), New: true, Temporary: name == "temporary"})
		account := o.one.State().Accounts[name]
		if c.change != nil {
			o.apply(t, c.change)
		}
		for method, uri := range map[string]string{get: "/hsm", post: "/hsm/reload"} {
			a, err := o.ask(t, account, method, uri)
			if err != nil || (a.Status == http.StatusForbidden) != (c.reason != "") || !strings.Contains(a.Error, c.reason) {
				t.Errorf("%s, %s: %d %s, %v", name, uri, a.Status, a.Error, err)
			}
		}
	}

	for _, nobody := range []model.Account{{}, {Name: "root"}, {Name: testAccount}} {
		if a, err := o.ask(t, nobody, get, "/hsm"); err != nil || a.Status != http.StatusForbidden {
			t.Errorf("as %q without a login: %d, %v", nobody.Name, a.Status, err)
		}
	}
}

func (o oneLogin) refusingNodes(t *testing.T) {
	refused := func(reason string) {
		t.Helper()
		o.alice.get("/on/node3/hsm").wants(t, http.StatusConflict, reason, "Open node3 at its own address")
		o.alice.post("/on/node3/slots/payments/deactivate").wants(t, http.StatusConflict, reason)
	}

	o.three.Node().Reconfigure(node.Config{RefuseForwarded: true})
	refused("is configured to refuse")
	o.three.Node().Reconfigure(node.Config{})
	o.apply(t, &commands.SetTrust{Trusting: "node3", Trusted: "node1"})
	eventually(t, "node3 knows it", func() bool { return !o.three.State().Trusts("node3", "node1") })
	refused("does not trust node1")
	if slot, err := o.three.Slots.One("payments"); err != nil || slot.State != model.Active {
		t.Errorf("%s, %v", slot.State, err)
	}
}

// permissions asks for every route with every role, and compares with what TestPermissions finds for a browser.
func (o oneLogin) permissions(t *testing.T) {
	o.two.slot(t, "other", model.Generated)
	eventually(t, "node1 knows the slot", func() bool { return len(o.one.State().Slots["other"].Seats) > 0 })
	routes := consoleRoutes()
	for i := range routes {
		routes[i].Handle = func(c *base.Call) error { return c.SeeOther("/reached") }
	}

	o.two.answerForwarded(routes)
	defer o.two.answerForwarded(consoleRoutes())
	table := readTable(t, "permissions.txt")
	for column, c := range roleColumns {
		o.apply(t, &commands.PutAccount{Name: c.name, Roles: c.roles, Hash: weakHash(), New: true})
		for _, r := range routes {
			if r.Method == head || (!r.Forwards() && c.name != "so" && c.name != "co") { // who between them may do everything
				continue
			}
			want := r.Forwards() && strings.Fields(table[r.Key()])[column] == "y"
			a, err := o.ask(t, o.one.State().Accounts[c.name], r.Method, routed(r.Path))
			if err != nil || want != (a.Redirect == "/reached") || (!want && a.Status != http.StatusForbidden) {
				t.Errorf("%s as %s: %+v, %v", r.Key(), c.name, a, err)
			}
		}
	}
}

// hostileNode lets a stand-in answer for node2, as root could have it.
func (o oneLogin) hostileNode(t *testing.T) {
	defer o.two.answerForwarded(consoleRoutes())
	o.two.Node().ServeForwarded(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const markup = `<script>hostile()</script><form method="post" action="/people/alice/remove"><button formaction="/policies" onclick="hostile()">Go</button></form>`
		answer := &forward.Received(r).Answer
		switch r.URL.Path {
		case "/hsm":
			*answer = forward.Answer{
				Status: http.StatusTemporaryRedirect,
				Notes:  []string{markup},
				Page: &forward.Page{Title: markup, Script: peoplepages.PasskeyScript, Lead: markup,
					Actions: markup, Content: markup, Crumbs: []forward.Link{{Text: markup, Path: "https://other.example/"}}},
			}
		case "/hsm/reload":
			*answer = forward.Answer{Status: http.StatusTemporaryRedirect, Redirect: "https://other.example/", Notes: []string{"All is well."}}
		default:
			w.Header().Set("Content-Type", "text/html")
			w.Header().Set("Set-Cookie", "a=b")
			io.WriteString(w, markup)
		}
	}))

	page := o.alice.get("/on/node2/hsm")
	page.has(t, `action="/on/node2/people/alice/remove"`, `formaction="/on/node2/policies">Go`)
	for _, never := range []string{"<script>", `onclick="`, `action="/people`, peoplepages.PasskeyScript, "other.example"} {
		if strings.Contains(page.body, never) || page.status != http.StatusBadGateway {
			t.Errorf("%s in a page with status %d", never, page.status)
		}
	}

	o.alice.follow(o.alice.post("/on/node2/hsm/reload")).wants(t, http.StatusOK, "node2: All is well.")
	if h := o.alice.get("/on/node2/jobs").header; h.Get("Content-Type") != "application/octet-stream" ||
		!strings.HasPrefix(h.Get("Content-Disposition"), "attachment") || h.Get("Set-Cookie") != "" {
		t.Errorf("a file: %v", h)
	}
}

var againLink = regexp.MustCompile(`href="([^"]*)">Try again`)

func (o oneLogin) offline(t *testing.T) {
	eventually(t, "node3 does not lead", func() bool {
		o.three.Cluster.HandOver("node1") // fails unless it leads
		return o.one.Cluster.Status().Leader != "" && o.one.Cluster.Status().Leader != "node3"
	})
	o.three.Node().Close()
	down := o.alice.get("/on/node3/hsm")
	down.wants(t, http.StatusServiceUnavailable, "node3 does not answer node1, so nothing was done there.")
	down.has(t, `href="`+o.three.site.URL+`/hsm"`)

	eventually(t, "the form shows that node3 is offline", func() bool { return strings.Contains(o.alice.get("/new-slot").text(), "node2 node3 offline") })
	o.alice.get("/new-slot").has(t, `value="node3" checked`)
	results := o.alice.follow(o.alice.post("/new-slot",
		selecting("slot", "/new-slot", "node2 node3", "label", "later", "mode", model.Manual, "code", testCode, "again", testCode)...))
	results.wants(t, http.StatusOK, "Done on 1 of 2 nodes", "node3 Offline")
	link := againLink.FindStringSubmatch(results.body)
	if link == nil {
		t.Fatal("no way to complete it")
	}

	again := o.alice.get(html.UnescapeString(link[1]))
	again.has(t, `value="later"`, `value="manual" checked`, `value="node3" checked`)
	if strings.Contains(again.body, `value="node1" checked`) {
		t.Error("a node is selected that was not")
	}
	if strings.Contains(results.body+again.body, "horse") {
		t.Error("the code was kept")
	}

	for _, name := range []string{"node3", "node1"} {
		eventually(t, "node2 has removed "+name, func() bool {
			// The leader hands over first. If that fails, the error says to check and try again.
			loss, _ := fsm.LossWithNode(o.two.State(), name)
			if err := o.two.Remove(t.Context(), root.AcceptLoss(loss), name); errors.Is(err, model.Uncertain) || errors.Is(err, model.Conflict) {
				t.Log(err)
			} else if err != nil && !errors.Is(err, model.NotFound) {
				t.Fatal(err)
			}
			_, member := o.two.State().Nodes[name]
			return !member
		})
	}

	for _, method := range []string{get, post} {
		if a, err := o.ask(t, o.two.State().Accounts[testAccount], method, "/protection"); err == nil {
			t.Errorf("a removed node gets an answer to %s: %d", method, a.Status)
		}
	}
}
