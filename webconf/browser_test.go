package webconf

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/tools/browsertest"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A chromium is a real browser with one tab.
type chromium struct {
	t   *testing.T
	ctx context.Context

	mu       sync.Mutex
	messages []string // of the console: errors and warnings
}

func newChromium(t *testing.T) *chromium {
	t.Helper()
	testenv.Large(t)
	opts := browsertest.Options(hsmtest.Tool(t, browsertest.Program), t.TempDir(), chromedp.IgnoreCertErrors)
	alloc, stop := chromedp.NewExecAllocator(context.Background(), opts...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(alloc)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("chromium does not start: %v", err)
	}
	c := &chromium{t: t, ctx: ctx}
	console := chromedp.Console(ctx)
	go func() {
		for m, err := range console {
			if err != nil {
				return
			}
			c.mu.Lock()
			if m.Type == chromedp.ConsoleError || m.Type == chromedp.ConsoleWarning || m.IsException() {
				c.messages = append(c.messages, m.String())
			}
			c.mu.Unlock()
		}
	}()
	return c
}

// patience is for busy machines: whatever works takes a fraction of it.
const patience = 90 * time.Second

// do runs actions, and fails the test after a while.
func (c *chromium) do(actions ...chromedp.Action[chromedp.Void]) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, actions...); err != nil {
		after, cancel := context.WithTimeout(c.ctx, 10*time.Second)
		defer cancel()
		text, unread := chromedp.Run(after, chromedp.Evaluate[string](`location.pathname + "\n" + document.body.innerText`))
		c.screenshot("failed")
		c.t.Fatalf("%v\nThe page says (%v): %s", err, unread, text)
	}
}

func evaluate[T any](c *chromium, script string) T {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
	if err != nil {
		c.t.Fatalf("%.80s: %v", script, err)
	}
	return v
}

// theme lets the browser prefer light or dark, as the system would. Colours do not fade: in the middle of that they have
// another contrast.
func (c *chromium) theme(name string) {
	c.t.Helper()
	params := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name},
		{Name: "prefers-reduced-motion", Value: "reduce"}}}
	if _, err := chromedp.Call(c.ctx, emulation.SetEmulatedMedia, params); err != nil {
		c.t.Fatal(err)
	}
}

// quiet fails when the page has written errors or warnings, among them violations of the CSP.
func (c *chromium) quiet(where string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.messages {
		// An error page, asked for; and a number field that was sent back with something else in it.
		if !strings.Contains(m, "the server responded with a status of 4") && !strings.Contains(m, "cannot be parsed, or is out of range") {
			c.t.Errorf("%s: the browser says: %s", where, m)
		}
	}
	c.messages = nil
}

// accessible runs axe on the page. The policy of the page allows no script, so it is given to the browser
// itself. Without names of rules, all of them count.
func (c *chromium) accessible(where string, rules ...string) {
	c.t.Helper()
	c.axe(where, axeOptions{Only: rules})
}

// axeOptions are those of axe.run.
type axeOptions struct {
	Preload bool               `json:"preload"`
	Types   []string           `json:"resultTypes"`
	Only    []string           `json:"runOnly,omitempty"`
	Rules   map[string]axeRule `json:"rules,omitempty"`
}

type axeRule struct {
	Enabled bool `json:"enabled"`
}

func (c *chromium) axe(where string, o axeOptions) {
	c.t.Helper()
	if !evaluate[bool](c, `"axe" in window`) {
		axe, err := os.ReadFile("../testdata/axe/axe.min.js")
		if err != nil {
			c.t.Fatal(err)
		}
		evaluate[chromedp.Void](c, string(axe)+"; undefined")
	}
	o.Types = []string{"violations"}
	options, err := json.Marshal(o)
	if err != nil {
		c.t.Fatal(err)
	}
	found := evaluate[string](c, `axe.run(document, `+string(options)+
		`).then(r => JSON.stringify(r.violations.map(v => ({id: v.id, help: v.help, nodes: v.nodes.map(n => n.html.slice(0, 200) + " | " + n.failureSummary)}))))`)
	var violations []struct {
		ID, Help string
		Nodes    []string
	}
	if err := json.Unmarshal([]byte(found), &violations); err != nil {
		c.t.Fatal(err)
	}
	for _, v := range violations {
		c.t.Errorf("%s: axe %s: %s\n  %s", where, v.ID, v.Help, strings.Join(v.Nodes[:min(3, len(v.Nodes))], "\n  "))
	}
}

// screenshot writes a picture of the whole page, where the environment names a folder for it.
func (c *chromium) screenshot(name string) {
	c.t.Helper()
	dir := os.Getenv("KEYFERRY_SCREENSHOTS")
	if dir == "" {
		return
	}
	ctx, cancel := context.WithTimeout(c.ctx, 30*time.Second)
	defer cancel()
	picture, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	if err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o644); err != nil {
		c.t.Fatal(err)
	}
}

// TestPagesInABrowser looks at every page of a small cluster in both themes, and as narrow as a telephone: no
// violation of the content security policy, none of accessibility rules, nothing wider than the window.
func TestPagesInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	c.tour(story(t, c), threeLooks)
}

// A seen page has something done on it before it is looked at.
type seen struct {
	name, url string
	act       func(*chromium)
}

// story makes a cluster in which something is wrong, and lists its pages.
func story(t *testing.T, c *chromium) []seen {
	t.Helper()
	nodes := newCluster(t, 3)
	firstSteps(t, c, nodes[0])
	made, waiting, imported := trouble(t, nodes)
	return append(pagesToSee(t, nodes[0], made), pagesToUse(nodes, waiting, imported)...)
}

// firstSteps makes the first administrator in the browser, and looks at pages that have nothing to show.
func firstSteps(t *testing.T, c *chromium, first *appliance) {
	t.Helper()
	c.do(chromedp.Navigate(first.site.URL+"/"), chromedp.WaitVisible(chromedp.ID("setup-code")))
	c.check("setup", look{"dark", 1440, colorRules}, look{"light", 1440, allRules})
	code, err := first.Accounts.NewFirstCode()
	if err != nil {
		t.Fatal(err)
	}
	c.do(chromedp.SendKeys(chromedp.ID("setup-code"), code), chromedp.SendKeys(chromedp.ID("setup-name"), testAccount),
		chromedp.SendKeys(chromedp.ID("setup-password"), testPassword), chromedp.SendKeys(chromedp.ID("setup-again"), testPassword),
		chromedp.Submit(chromedp.ID("setup-code")), chromedp.WaitReady(chromedp.CSS("nav.side")))
	c.screenshot("status-empty-light-1440")
	c.accessible("status, empty")
	for _, p := range []string{"slots", "keys", "sync", "applications", "jobs"} {
		c.do(chromedp.Navigate(first.site.URL+"/"+p), chromedp.WaitReady(chromedp.CSS("main")))
		c.screenshot(p + "-empty-light-1440")
		c.accessible(p + ", empty")
	}
}

// trouble fills the cluster with slots, applications and keys, of which some are not where they should
// be. It returns the digests of a package that one node has imported and of one that waits on another,
// and the job of the import.
func trouble(t *testing.T, nodes []*appliance) (made, waiting, imported string) {
	t.Helper()
	first := nodes[0]
	for _, a := range nodes {
		a.slot(t, "ManagementCA", model.Manual)
		a.slot(t, "IssuingCA-G2", model.Generated)
		if a != nodes[2] {
			a.slot(t, "Timestamping", model.Manual)
		}
	}
	for _, app := range []model.App{
		{Name: "ejbca", Slots: []string{"ManagementCA", "IssuingCA-G2"}, Nodes: []string{}, Restart: model.Restart{Kind: model.RestartCommand, Target: "restart-ok"}},
		{Name: "signserver", Slots: []string{"Timestamping"}, Nodes: []string{"node1", "node2"},
			Restart: model.Restart{Kind: model.RestartCommand, Target: "restart-broken"}},
	} {
		if app.Name == "ejbca" {
			app.Delivery = model.Delivery{Kind: model.DeliverFile, Group: ownGroup(t), Mode: model.ModeGroup, Manual: true}
		} else {
			app.After = []string{"ejbca"}
		}
		if err := first.Apps.Put(t.Context(), root, app, nil); err != nil {
			t.Fatal(err)
		}
		if _, err := first.Apps.Restart(t.Context(), root, app.Name); err == nil != (app.Name == "ejbca") {
			t.Fatalf("%s: %v", app.Name, err)
		}
	}
	otto := people.NewPerson{Name: "otto", FullName: "Otto Normal",
		Roles: []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{"ManagementCA", "Timestamping"}}, {Role: model.Auditor}}}
	if _, err := first.Accounts.Add(t.Context(), root, otto); err != nil {
		t.Fatal(err)
	}
	wantsApproval(t, first)
	mgmt := first.application(t, "ManagementCA")
	generate(t, mgmt, ecKey("mgmtca-g1-sign"),
		hsm.KeySpec{Type: "RSA", Bits: 2048, ID: []byte("mg2"), Label: "mgmtca-g2-sign", Usage: hsm.UseSign, Extractable: true})
	first.sees(t, 2)
	made, imported = exchange(t, first, nodes[1], "ManagementCA", "node2", "node3")
	generate(t, mgmt, hsm.KeySpec{Type: "EC", Curve: "P-384", ID: []byte("mg3"), Label: "mgmtca-g3-sign", Usage: hsm.UseSign, Extractable: true},
		hsm.KeySpec{Type: "AES", Bits: 256, ID: []byte("keyenc"), Label: "ca-key-encryption", Usage: hsm.UseEncrypt | hsm.UseDecrypt, Extractable: true},
		hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("pinned"), Label: "legacy-2019", Usage: hsm.UseSign})
	generate(t, nodes[1].application(t, "ManagementCA"),
		hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("mg3"), Label: "mgmtca-g3-sign", Usage: hsm.UseSign, Extractable: true})
	certify(t, mgmt, "mgmtca-g1-sign") // renewed after the key had travelled
	generate(t, first.application(t, "Timestamping"), ecKey("tsa-2026"))
	first.sees(t, 7)
	waiting, _ = exchange(t, first, nil, "ManagementCA", "node3")
	bring(t, first, nodes[2], waiting)
	if err := first.Slots.Deactivate(t.Context(), root, "Timestamping"); err != nil {
		t.Fatal(err)
	}
	if err := first.Trust.Set(t.Context(), root, "node2", "node3", false); err != nil {
		t.Fatal(err)
	}
	return made, waiting, imported
}

// wantsApproval makes a policy, and a request that waits for somebody.
func wantsApproval(t *testing.T, first *appliance) {
	t.Helper()
	first.colleague(t, "olga", model.RoleGrant{Role: model.SecurityOfficer}) // one officer alone cannot be under a policy
	if err := first.Approvals.SetPolicy(t.Context(), root, "node.remove", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}
	loss, _ := fsm.LossWithNode(first.State(), "node3")
	if _, err := first.Cluster.Apply(t.Context(), &commands.RemoveNode{Node: "node3"}, root.AcceptLoss(loss)); !errors.Is(err, model.NeedsApproval) {
		t.Fatalf("removing a node: %v", err)
	}
}

func firstApproval(a *appliance) string {
	for id := range a.State().Approvals {
		return id
	}
	return ""
}

func at(a *appliance, name, path string) seen { return seen{name, a.site.URL + path, nil} }

// pagesToSee are pages of the first node as they are.
func pagesToSee(t *testing.T, first *appliance, made string) []seen {
	t.Helper()
	mine, theirs := conflictOf(t, first, "mgmtca-g3-sign")
	return []seen{
		at(first, "readiness", paths.Readiness), at(first, "accept-risk", paths.Readiness+"/hardware/accept"),
		at(first, "status", "/"), at(first, "hsm", "/hsm"), at(first, "protection", "/protection"),
		at(first, "slots-restart", paths.RestartForecast), at(first, "slots-codes", paths.CodeHolders), at(first, "slots-activation", paths.Activation),
		at(first, "custodians", "/slots/ManagementCA/custody"), at(first, "slots", "/slots"), at(first, "slot-manual", "/slots/ManagementCA"),
		at(first, "slot-generated", "/slots/IssuingCA-G2"), at(first, "slot-closed", "/slots/Timestamping"), at(first, "newslot", "/new-slot"),
		at(first, "slotsync", "/slots/ManagementCA/sync"), at(first, "waiting", "/sync/waiting"),
		at(first, "keys", paths.Keys), at(first, "keys-by-node", paths.KeysByNode), at(first, "keys-destroyed", paths.DestroyedKeys),
		at(first, "sync", "/sync"), at(first, "newpackage", "/sync?slot=ManagementCA"), at(first, "packages", "/sync/packages"),
		at(first, "package", paths.Package(made)),
		at(first, "receipt", paths.Receipt(packageID(t, first, made), "node2")), at(first, "applications", "/applications"),
		at(first, "application", "/applications/signserver"), at(first, "application-codes", "/applications/ejbca"),
		at(first, "newapplication", "/new-application"), at(first, "connect", base.ConnectPath), at(first, "approvals", "/approvals"),
		at(first, "approval", "/approvals/"+firstApproval(first)), at(first, "policies", "/policies"), at(first, "people", "/people"),
		at(first, "provider", "/provider"),
		at(first, "person", "/people/otto"), at(first, "newperson", "/new-person"), at(first, "people-roles", paths.Roles), at(first, "cluster", "/cluster"),
		at(first, "node", "/cluster/nodes/node2"), at(first, "settings", "/cluster/settings"), at(first, "replace", "/cluster/replace/node2"),
		at(first, "identity", "/identity"), at(first, "identitykeys", "/identity/keys"), at(first, "trust", "/identity/trust/node3/node1"),
		at(first, "audit", "/audit"), at(first, "audit-alerts", "/audit?alerts=1&since=2026-01-01"), at(first, "auditentry", "/audit/5"),
		at(first, "jobs", "/jobs"), at(first, "backups", "/backups"), at(first, "sheet", "/backups/sheet"),
		at(first, "job-build", paths.Job(lastJob(t, first))), at(first, "account", "/account"), at(first, "notifications", "/notifications"),
		at(first, "destinations", paths.Destinations), at(first, "recipient-kinds", alertpages.NewRecipientPath),
		at(first, "recipient", alertpages.NewRecipientPath+"?kind=mail"),
		at(first, "import-wrapped", "/slots/ManagementCA/import-wrapped"),
		at(first, "notfound", "/nowhere"), at(first, "backup-change", base.ChangeCodePath),
		at(first, "key", paths.Key("ManagementCA", fingerprintOf(t, first, "mgmtca-g3-sign"))),
		at(first, "crl", paths.CRL("ManagementCA", fingerprintOf(t, first, "mgmtca-g3-sign"))),
		at(first, "certificates", "/certificates"), at(first, "watched-crls", "/watched-crls"),
		at(first, "add-slots", "/add-slots"), at(first, "guide", "/guides/backups"), at(first, "slot-domain", "/slots/ManagementCA/domain"),
		at(first, "wrapping-key", "/slots/ManagementCA/wrapping-key"),
		at(first, "isolate", "/slots/ManagementCA/isolation"), at(first, "slot-policy", "/new-policy?slot=ManagementCA"),
		at(first, "conflict", paths.Conflict("ManagementCA", mine, theirs)),
	}
}

// pagesToUse are pages on which something is done first.
func pagesToUse(nodes []*appliance, waiting, imported string) []seen {
	login := func(a *appliance, name, path string) seen {
		return seen{name, a.site.URL + path, func(c *chromium) {
			if !evaluate[bool](c, `document.getElementById("login-name") != null`) {
				return
			}
			c.do(chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
				chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitReady(chromedp.CSS("nav.side")))
		}}
	}
	list := []seen{login(nodes[2], "preview", paths.Package(waiting)), login(nodes[1], "job-import", paths.Job(imported)),
		at(nodes[2], "slot-absent", "/slots/Timestamping")}
	list = append(list, seen{"coverage-live", nodes[0].site.URL + paths.KeysByNode + "&text=made", func(c *chromium) {
		generate(c.t, nodes[0].application(c.t, "ManagementCA"), ecKey("made-while-looking"))
		eventually(c.t, "the key shows up by itself", func() bool {
			return evaluate[bool](c, `document.querySelector(".matrix").innerText.includes("made-while-looking")`)
		})
	}})
	list = append(list, at(nodes[0], "identity-renew", "/identity/renew"), at(nodes[0], "identity-offline", "/identity/offline"))
	list = append(list, at(nodes[0], "slot-rotation", "/slots/IssuingCA-G2/rotate"), at(nodes[0], "slot-token", "/slots/IssuingCA-G2/token"))
	return append(list, seen{"code-wrong", nodes[0].site.URL + "/slots/ManagementCA/code", func(c *chromium) {
		c.do(chromedp.SendKeys(chromedp.ID("code-old"), "not the code"), chromedp.SendKeys(chromedp.ID("code-new"), "another code"),
			chromedp.SendKeys(chromedp.ID("code-again"), "another one"),
			chromedp.Submit(chromedp.ID("code-old")), chromedp.WaitVisible(chromedp.CSS(".errors")))
	}}, seen{"invitation", nodes[0].site.URL + "/cluster/invitations", func(c *chromium) {
		c.do(chromedp.SendKeys(chromedp.ID("invite-node"), "node4"), chromedp.Submit(chromedp.ID("invite-node")), chromedp.WaitVisible(chromedp.CSS("code.code")))
	}}, seen{"login", nodes[1].site.URL + "/login", func(c *chromium) {
		if evaluate[bool](c, `document.getElementById("login-name") == null`) {
			c.do(chromedp.Submit(chromedp.CSS(`form[action="/logout"]`)), chromedp.WaitVisible(chromedp.ID("login-name")))
		}
	}})
}

// TestPeopleInABrowser does what only a real browser can tell: it comes from another site with a session,
// chooses a theme, moves by keyboard, and sends a file.
func TestPeopleInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a := newCluster(t, 1)[0]
	a.administrator(t)
	elsewhere := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<!doctype html><title>elsewhere</title><link rel="icon" href="data:,"><a id="link" href="%s/slots?x=1">there</a>`, a.site.URL)
	}))
	t.Cleanup(elsewhere.Close)
	c.do(chromedp.EmulateViewport(1280, 900), chromedp.Navigate(a.site.URL+"/"), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitReady(chromedp.CSS("nav.side")))
	c.quiet("login")

	// 127.0.0.1 and localhost are different sites, so the first request comes without the cookie.
	c.do(chromedp.Navigate(strings.Replace(elsewhere.URL, "127.0.0.1", "localhost", 1)), chromedp.Click(chromedp.ID("link")),
		chromedp.WaitReady(chromedp.CSS("nav.side")))
	if where := evaluate[string](c, "location.href"); where != a.site.URL+"/slots?x=1" {
		t.Errorf("the link from another site leads to %s", where)
	}
	c.quiet("link from another site")

	dark := `getComputedStyle(document.documentElement).colorScheme`
	c.theme("light")
	c.do(chromedp.Click(chromedp.CSS(".personal")), chromedp.Click(chromedp.CSS(`#personal button[value="dark"]`)),
		chromedp.WaitVisible(chromedp.CSS(`html[data-theme="dark"]`)))
	if scheme, where := evaluate[string](c, dark), evaluate[string](c, "location.pathname + location.search"); scheme != "dark" || where != "/slots?x=1" {
		t.Errorf("the color scheme is %s, at %s", scheme, where)
	}
	c.quiet("theme")

	c.do(chromedp.Navigate(a.site.URL+"/sync"), chromedp.WaitVisible(chromedp.ID("upload-package")))
	c.do(chromedp.KeyEvent("\t"), chromedp.KeyEvent("\r"), chromedp.KeyEvent("\t"))
	if focus := evaluate[string](c,
		`document.activeElement.closest("main") ? document.activeElement.id || document.activeElement.tagName : "outside"`); focus == "outside" {
		t.Error("the link that skips the navigation does not lead into the content")
	}
	file := filepath.Join(t.TempDir(), "x.keyferry")
	if err := os.WriteFile(file, bytes.Repeat([]byte("no package "), 1<<17), 0o600); err != nil {
		t.Fatal(err)
	}
	c.do(chromedp.SetUploadFiles(chromedp.ID("upload-package"), []string{file}), chromedp.Submit(chromedp.ID("upload-package")),
		chromedp.WaitVisible(chromedp.CSS(".errors a")))
	if text := evaluate[string](c, `document.querySelector(".errors").textContent`); !strings.Contains(text, "The package is refused") {
		t.Errorf("after a wrong file the page says %q", text)
	}
	c.do(chromedp.Click(chromedp.CSS(".errors a")))
	if focus := evaluate[string](c, "document.activeElement.id"); focus != "upload-package" {
		t.Errorf("the summary of errors leads to %q", focus)
	}
	c.quiet("a file without the script")
	c.do(chromedp.SetUploadFiles(chromedp.ID("upload-package"), []string{file}), chromedp.Click(chromedp.CSS("form[data-upload] .btn.primary")),
		chromedp.WaitVisible(chromedp.CSS(".uploads li.bad")))
	if text := evaluate[string](c, `document.querySelector("form[data-upload] [role=status]").textContent`); !strings.Contains(text, "The package is refused") {
		t.Errorf("after a wrong file the script says %q", text)
	}
	c.quiet("a file by the script")
}

// ownGroup is a group that the user of the test can give files to.
func ownGroup(t testing.TB) string {
	t.Helper()
	if os.Getuid() == 0 {
		return "daemon"
	}
	g, err := user.LookupGroupId(strconv.Itoa(os.Getgid()))
	if err != nil {
		t.Fatal(err)
	}
	return g.Name
}
