package webconf

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/daemonpages"
)

// withCode is a browser in which the one-time code of a new node was entered.
func withCode(t testing.TB, a *appliance, n *node.Node) *browser {
	t.Helper()
	code, err := n.Entrance().NewCode()
	if err != nil {
		t.Fatal(err)
	}
	b := a.browser(t)
	b.follow(b.post("/start", "code", code)).wants(t, http.StatusOK, "Set up this node")
	return b
}

// arrives loads the first page until it is that of a member.
func (b *browser) arrives() reply {
	b.t.Helper()
	var r reply
	eventually(b.t, "the node is in a cluster", func() bool {
		r = b.get("/")
		return strings.Contains(r.body, "the certificate changes") || strings.Contains(r.body, "banner bad") || strings.Contains(r.body, "did not join")
	})
	return r
}

// shown is the fingerprint of the certificate that a new connection gets.
func (a *appliance) shown(t testing.TB) string {
	t.Helper()
	c, err := tls.Dial("tcp", strings.TrimPrefix(a.site.URL, "https://"), &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return cluster.Fingerprint(c.ConnectionState().PeerCertificates[0].Raw)
}

// TestStartByPages founds a cluster and joins it, by nothing but pages.
func TestStartByPages(t *testing.T) {
	t.Parallel()
	a, n := newAppliance(t, "node1")
	own, err := n.Entrance().Fingerprint()
	if err != nil {
		t.Fatal(err)
	}
	if shown := a.shown(t); shown != own {
		t.Errorf("a new node shows %s, not %s", shown, own)
	}
	stranger := a.browser(t)
	r := stranger.get("/")
	r.wants(t, http.StatusOK, "This node does not belong to a cluster yet", own, "Enter the setup code")
	if r.header.Get("Strict-Transport-Security") != "" || !strings.HasPrefix(r.header.Get("Content-Security-Policy"), "default-src 'none'") {
		t.Errorf("%v", r.header)
	}
	for range firstTries {
		stranger.post("/start", "code", "0000-0000-0000-0000-0000").wants(t, http.StatusUnprocessableEntity, "The setup code is wrong")
	}
	b := withCode(t, a, n)
	for want, fields := range map[string][]string{
		"Cluster name is missing": {"cluster", " ", "name", testAccount, "password", testPassword, "again", testPassword},
		"at most 64":              {"cluster", strings.Repeat("x", 65), "name", testAccount, "password", testPassword, "again", testPassword},
		"ccount name":             {"cluster", "ca-prod", "name", "A B", "password", testPassword, "again", testPassword},
		"at least 12":             {"cluster", "ca-prod", "name", testAccount, "password", "short", "again", "short"},
		"two entries":             {"cluster", "ca-prod", "name", testAccount, "password", testPassword, "again", testPassword + "x"},
	} {
		r := b.post("/found", fields...)
		r.wants(t, http.StatusUnprocessableEntity, want)
		if strings.Contains(r.body, testPassword) {
			t.Errorf("%s: the password is shown again", want)
		}
	}
	if _, err := n.Member(); err == nil {
		t.Fatal("a mistake has made a cluster")
	}
	if r := b.post("/found", "cluster", "ca-prod", "name", testAccount, "password", testPassword, "again", testPassword); r.status != http.StatusSeeOther {
		t.Fatalf("%d %s", r.status, r.text())
	}
	last := b.arrives()
	if a.Member, err = n.Member(); err != nil {
		t.Fatal(err)
	}
	real, err := a.Fingerprint()
	if err != nil {
		t.Fatal(err)
	}
	last.wants(t, http.StatusOK, "This node is now in cluster ca-prod", real, "Log in as "+testAccount)
	if shown := a.shown(t); shown != real || real == own {
		t.Errorf("a member shows %s, not %s", shown, real)
	}
	// The browser that stayed goes on with what it has until it leaves; then it has a new connection.
	b.get("/login").wants(t, http.StatusNotFound)
	r = stranger.get("/") // a connection from before, too, but not of whoever began it
	r.wants(t, http.StatusOK, "This node is now in cluster ca-prod", real)
	if strings.Contains(r.body, testAccount) {
		t.Error("a stranger is told who the first administrator is")
	}
	stranger.get("/leave").wants(t, http.StatusOK, "WebConf opens")
	if r := b.get("/leave"); !strings.Contains(r.body, "url=/backups/code") {
		t.Errorf("the founder is not led to the recovery code:\n%s", r.body)
	}
	eventually(t, "the browser has a new connection", func() bool { return b.get("/").location() == "/login" })
	a.loggedIn(t).get("/cluster").wants(t, http.StatusOK, "node1")
	for _, secret := range []string{testPassword} {
		if strings.Contains(a.log.String(), secret) {
			t.Errorf("the log has %q", secret)
		}
	}
	joinByPages(t, a)
}

// firstTries is how many wrong codes are tried here: fewer than lock the code.
const firstTries = 2

// joinByPages lets a second node join, after what people do wrong.
func joinByPages(t *testing.T, first *appliance) {
	a, n := newAppliance(t, "node2")
	inv, err := first.Invite(t.Context(), root, "node2", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	b := withCode(t, a, n)
	b.get("/join").wants(t, http.StatusOK, "Address of a node of the cluster")
	elsewhere := httptest.NewTLSServer(http.NotFoundHandler())
	defer elsewhere.Close()
	for address, want := range map[string]string{"": "ddress", "https://node1": "ddress", "127.0.0.1:1": "Check that it runs",
		elsewhere.Listener.Addr().String(): "looks like the port of WebConf"} {
		b.post("/join/look", "address", address).wants(t, http.StatusUnprocessableEntity, want)
	}
	if r := b.post("/join", "end", "00000000", "code", inv.Code); r.location() != "/join" {
		t.Errorf("joining before looking leads to %s", r.location())
	}
	look := b.post("/join/look", "address", inv.Address)
	look.wants(t, http.StatusOK, "Is this your cluster?", inv.Fingerprint[:len(inv.Fingerprint)-11])
	end := inv.Fingerprint[len(inv.Fingerprint)-11:]
	if strings.Contains(look.body, end) {
		t.Error("the page shows the digits that a person should fetch")
	}
	for _, c := range []struct{ end, code, want string }{
		{"00:00:00:00", inv.Code, "not the last digits of the fingerprint of"}, {"", inv.Code, "not the last digits of the fingerprint of"},
		{end[6:], inv.Code, "not the last digits of the fingerprint of"}, {end, "abc", "nvitation code"}, {end, "", "nvitation code"},
	} {
		r := b.post("/join", "end", c.end, "code", c.code)
		r.wants(t, http.StatusUnprocessableEntity, c.want, "Is this your cluster?")
		if strings.Contains(r.body, inv.Code) {
			t.Error("the code is shown again")
		}
	}
	unknown, _ := model.NewJoinCode()
	for pasted, want := range map[string]string{inv.Code: "not an invitation", inv.Text()[:100]: "incomplete"} {
		r := b.post("/join/invitation", "invitation", pasted, "admin_token", "mine")
		if r.has(t, want, `value="mine"`); strings.Contains(r.body, pasted) {
			t.Error("the invitation is shown again")
		}
	}
	other := inv
	other.Fingerprint = cluster.Fingerprint(nil)
	b.post("/join/invitation", "invitation", other.Text())
	b.arrives().wants(t, http.StatusOK, "This node did not join the cluster.", other.Fingerprint)
	b.post("/join", "end", end, "code", unknown)
	b.arrives().has(t, "This node did not join the cluster.", "is not known", inv.Address, `value="`+end+`"`)
	if r := b.get("/join"); !strings.Contains(r.body, inv.Address) {
		t.Error("the address has to be entered again")
	}
	b.post("/join", "end", strings.ToLower(inv.Fingerprint), "code", strings.ToLower(inv.Code))
	last := b.arrives()
	if a.Member, err = n.Member(); err != nil {
		t.Fatal(err)
	}
	real, err := a.Fingerprint()
	if err != nil {
		t.Fatal(err)
	}
	last.wants(t, http.StatusOK, "This node is now in cluster ca-prod", real, "Log in with your account of the cluster")
	if s := first.State().Nodes["node2"].Status; s != model.Connected {
		t.Errorf("node2 is %s", s)
	}
	if strings.Contains(a.log.String(), inv.Code) || strings.Contains(a.log.String(), unknown) {
		t.Error("a code is in the log")
	}
}

// TestStartPermissions asks each route of a new node with and without the code.
func TestStartPermissions(t *testing.T) {
	t.Parallel()
	a, n := newAppliance(t, "node1")
	people := []*browser{a.browser(t), withCode(t, a, n)}
	e := a.web.console.Router(stubbed(startRoutes()), (*base.Call).FromStart, daemonpages.StartError)
	a.site.Config.Handler = e
	got := map[string]string{}
	for _, r := range e.Routes() {
		var may []string
		for _, b := range people {
			answer := b.do(r.Method, fill(r.Path), nil)
			switch {
			case answer.status == http.StatusTeapot:
				may = append(may, "y")
			case answer.status == http.StatusSeeOther && answer.location() == "/":
				may = append(may, "-")
			default:
				t.Errorf("%s %s: %d", r.Method, r.Path, answer.status)
			}
		}
		got[r.Method+" "+r.Path] = strings.Join(may, " ")
	}
	want := readTable(t, "start-permissions.txt")
	for _, key := range slices.Compact(append(sortedKeys(got), sortedKeys(want)...)) {
		if got[key] != want[key] {
			t.Errorf("who may differs from testdata/start-permissions.txt: %s is %q, there %q", key, got[key], want[key])
		}
	}
	for _, r := range startRoutes() {
		if r.Method == post {
			people[1].do(r.Method, r.Path, strings.NewReader("x=y"), "Sec-Fetch-Site", "cross-site", "Content-Type",
				"application/x-www-form-urlencoded").wants(t, http.StatusForbidden)
		}
	}
}

// startPages are those of a new node.
func startPages(text string) (list []base.Page) {
	v := daemonpages.StartView{Node: "node1", Version: text, Peer: text, Web: text, Module: text, Fingerprint: "AA:BB", Life: "15 min"}
	list = append(list, base.Page{Name: "start", Title: "Start", Form: base.NewForm("start", nil), Data: v},
		base.Page{Name: "start", Title: "Start", Form: failed("start", text), Data: v})
	for _, e := range []node.Entry{{}, {Founding: true}, {Stage: model.Initializing}} {
		v.Entered, v.Entry, v.Failed = true, e, ""
		if e != (node.Entry{}) {
			v.Failed = text
		}
		list = append(list, base.Page{Name: "start", Title: "Start", Form: base.NewForm("start", nil), Data: v})
	}
	v.Requested = strings.Repeat("0a", 32)
	list = append(list, base.Page{Name: "start", Title: "Start", Form: base.NewForm("start", nil), Data: v})
	for _, f := range []*base.Form{base.NewForm("found", nil), failed("found", text)} {
		list = append(list, base.Page{Name: "found", Title: "Found", Crumbs: base.StartCrumbs(), Form: f, Data: daemonpages.FoundView{Node: "node1"}},
			base.Page{Name: "found", Title: "Found", Form: f, Data: daemonpages.FoundView{Node: "node1", NoTPM: text}})
	}
	list = append(list, base.Page{Name: "join", Title: "Join", Form: failed("look", text), Data: daemonpages.JoinView{Node: "node1"}},
		base.Page{Name: "join", Title: "Join", Form: failed("join", text),
			Data: daemonpages.JoinView{Node: "node1", Address: text, Seen: "AA:BB:", End: daemonpages.EndDigits}})
	list = append(list, base.Page{Name: "leaving", Title: "One moment"})
	for _, founding := range []bool{false, true} {
		list = append(list, base.Page{Name: "entering", Title: "Enter", Refresh: 2,
			Data: daemonpages.EnteringView{Entry: node.Entry{Founding: founding, Stage: model.Initializing}}},
			base.Page{Name: "entering", Title: "Enter", Refresh: 2,
				Data: daemonpages.EnteringView{Entry: node.Entry{Founding: founding, Stage: model.Connecting}, Fingerprint: "AA:BB", Keeps: founding}},
			base.Page{Name: "entered", Title: "Entered",
				Data: daemonpages.DoneView{Node: "node1", Cluster: text, Account: text, Fingerprint: "AA:BB", Founding: founding}},
			base.Page{Name: "entered", Title: "Entered",
				Data: daemonpages.DoneView{Node: "node1", Cluster: text, Fingerprint: "AA:BB", Founding: founding, Warning: text}},
			base.Page{Name: "entered", Title: "Entered", Data: daemonpages.DoneView{Node: "node1", Cluster: text, Running: true}})
	}
	return list
}

// TestStartInABrowser does it all with three new nodes, and looks at each page.
func TestStartInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	look := func(name string) {
		t.Helper()
		c.unfold()
		c.check(name, threeLooks...)
	}
	enter := func(a *appliance, n *node.Node, invitation, button, next string) {
		code, err := n.Entrance().NewCode()
		if err != nil {
			t.Fatal(err)
		}
		c.do(chromedp.Navigate(a.site.URL+"/"), chromedp.WaitVisible(chromedp.ID("start-code")))
		if n.Name() == "node1" {
			look("start-code")
		}
		c.do(chromedp.SendKeys(chromedp.ID("start-code"), code), chromedp.SendKeys(chromedp.ID("start-invitation"), invitation),
			chromedp.Click(chromedp.CSS("main "+button)), chromedp.WaitVisible(chromedp.CSS(next)))
	}
	first, n := newAppliance(t, "node1")
	enter(first, n, "", "[value=found]", "#found-name")
	look("start-found")
	c.do(chromedp.SendKeys(chromedp.ID("found-cluster"), "PKI production"), chromedp.SendKeys(chromedp.ID("found-name"), testAccount),
		chromedp.SendKeys(chromedp.ID("found-password"), testPassword),
		chromedp.SendKeys(chromedp.ID("found-again"), testPassword), chromedp.Submit(chromedp.ID("found-name")), chromedp.WaitVisible(chromedp.ID("next")))
	look("start-entered")
	openConsole(c)
	c.quiet("after leaving")
	m, err := n.Member()
	if err != nil {
		t.Fatal(err)
	}
	inv, err := m.Invite(t.Context(), root, "node2", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	second, n2 := newAppliance(t, "node2")
	enter(second, n2, "", ".primary", ".ways")
	look("start-choice")
	c.do(chromedp.Click(chromedp.CSS(`a[href="/join"]`)), chromedp.WaitVisible(chromedp.ID("look-address")))
	look("start-join")
	c.do(chromedp.SendKeys(chromedp.ID("look-address"), inv.Address), chromedp.Submit(chromedp.ID("look-address")), chromedp.WaitVisible(chromedp.ID("join-end")))
	look("start-compare")
	c.do(chromedp.SendKeys(chromedp.ID("join-end"), "00000000"), chromedp.SendKeys(chromedp.ID("join-code"), inv.Code),
		chromedp.Submit(chromedp.ID("join-end")), chromedp.WaitVisible(chromedp.CSS(".errors")))
	look("start-compare-wrong")
	c.do(chromedp.Evaluate[chromedp.Void](`document.getElementById("join-end").value = ""`),
		chromedp.SendKeys(chromedp.ID("join-end"), inv.Fingerprint[len(inv.Fingerprint)-11:]), chromedp.SendKeys(chromedp.ID("join-code"), inv.Code),
		chromedp.Submit(chromedp.ID("join-end")),
		chromedp.WaitVisible(chromedp.ID("next")))
	look("start-joined")
	openConsole(c)
	c.do(chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitReady(chromedp.CSS("nav.side")))

	// The third node takes one pasted value, and one click.
	c.do(chromedp.Navigate(second.site.URL+"/cluster/invitations"), chromedp.Submit(chromedp.ID("invite-node")), chromedp.WaitVisible(chromedp.ID("secret")))
	c.screenshot("start-invitation")
	third, n3 := newAppliance(t, "node3")
	enter(third, n3, evaluate[string](c, `document.querySelector("main code").textContent`), ".primary", "#next")
	c.quiet("at the end")
}

// openConsole leaves the pages of the first start. The page refreshes itself, so a click may get lost, and a person clicks again.
func openConsole(c *chromium) {
	c.t.Helper()
	try := func(a chromedp.Action[chromedp.Void]) error {
		ctx, cancel := context.WithTimeout(c.ctx, 8*time.Second)
		defer cancel()
		return chromedp.Do(ctx, a)
	}
	for range 10 {
		try(chromedp.Click(chromedp.CSS(`a[href="/leave"]`))) // not there any more where the click before was taken
		if try(chromedp.WaitVisible(chromedp.ID("login-name"))) == nil {
			return
		}
	}
	c.t.Fatal("the console does not open")
}
