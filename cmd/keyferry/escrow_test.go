package main

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/backups/escrow"
)

var hashToApprove = regexp.MustCompile(`name="hash" value="([0-9a-f]{64})"`)

// An approver is a person in a browser.
type approver struct {
	t       *testing.T
	webconf string
	client  *http.Client
}

func newApprover(t *testing.T, n *loneNode, name string) *approver {
	t.Helper()
	var made api.TemporaryPassword
	if err := json.Unmarshal([]byte(n.must("", "people", "add", name, "--role", "auditor", "-o", "json")), &made); err != nil {
		t.Fatal(err)
	}
	a := &approver{t: t, webconf: "https://" + n.console()}
	p := demoPerson{name, made.Password}
	a.login(name, made.Password)
	a.send("/account/password", url.Values{"old": {p.password}, "new": {p.own()}, "again": {p.own()}})
	return a
}

// login begins a session; those from before are gone with the daemon.
func (a *approver) login(name, password string) {
	a.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		a.t.Fatal(err)
	}
	a.client = &http.Client{
		Jar:       jar,
		Timeout:   time.Minute,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true},
	}
	a.send("/login", url.Values{"name": {name}, "password": {password}})
}

// send sends a form, or gets a page where there is none.
func (a *approver) send(path string, form url.Values) string {
	a.t.Helper()
	ask := func() (*http.Response, error) { return a.client.Get(a.webconf + path) }
	if form != nil {
		ask = func() (*http.Response, error) { return a.client.PostForm(a.webconf+path, form) }
	}

	resp, err := ask()
	if err != nil {
		a.t.Fatal(err)
	}
	defer resp.Body.Close()

	page, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		a.t.Fatalf("%s: %s, %v\n%s", path, resp.Status, err, page)
	}
	return string(page)
}

func (a *approver) approve(request string) {
	a.t.Helper()
	m := hashToApprove.FindStringSubmatch(a.send("/approvals/"+request, nil))
	if m == nil {
		a.t.Fatalf("nothing to approve in request %s", request)
	}
	a.send("/approvals/"+request+"/approve", url.Values{"hash": {m[1]}})
}

// TestOperatorRecoversKey: a key in escrow is destroyed everywhere, and comes back by the command line and two approvals, although the
// daemon is killed at each step. Before the key is handed on to the token people have to approve again; after that nobody has to.
func TestOperatorRecoversKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	n.start()
	n.must("", "init", "--name", "pki")
	for _, slot := range []string{"pki", "vault"} {
		n.must("", "slots", "create", slot)
	}

	n.must("", "slots", "purposes", "vault", "--allow", "escrow")
	n.must("", "escrow", "create", "vault", "--label", "escrow-2026")
	n.must("", "keys", "create", "pki", "--label", "root-2026", "--no-certificate", "--escrow")
	state := func() (v escrow.View) {
		t.Helper()
		if err := json.Unmarshal([]byte(n.must("", "escrow", "-o", "json")), &v); err != nil {
			t.Fatal(err)
		}
		return v
	}

	key := state().Keys[0]
	n.must("", "keys", "create", "pki", "--label", "tls", "--no-certificate")
	n.must("", "escrow", "add", "pki", "tls")
	if v := state(); len(v.Keys) != 2 || v.Masters[0].Keys != 2 || v.Keys[1].Copy.State != "self-verified" {
		t.Errorf("after an existing key was added: %+v", v)
	}

	n.must("", "escrow", "remove", "tls")
	n.must("", "keys", "create", "pki", "--label", "unseal", "--type", "aes-256", "--escrow")
	if v := state(); len(v.Keys) != 2 || v.Keys[1].Label != "unseal" || v.Keys[1].Copy.State != "self-verified" {
		t.Errorf("after a secret key was created with escrow: %+v", v)
	}

	n.must("", "escrow", "remove", "unseal")
	if out, err := n.keyferry("", "keys", "destroy", "vault", "escrow-2026", "--confirm", "escrow-2026"); err == nil ||
		!strings.Contains(err.Error(), "1 key in escrow needs") {
		t.Errorf("the master escrow key is destroyed: %v\n%s", err, out)
	}
	n.must("", "keys", "destroy", "pki", "root-2026", "--confirm", "root-2026")
	n.wait("the key is destroyed", func() bool { return len(state().Keys[0].Nodes) == 0 })

	people := map[string]*approver{}
	for _, name := range []string{"vera", "otto"} {
		people[name] = newApprover(t, n, name)
	}

	n.must("", "policies", "set", "escrow.recover", "--needs", "1", "--role", "auditor") // at a console one more
	approved := func() {
		t.Helper()
		// A daemon that has just started answers before its slots are open.
		n.wait("the slots are open", func() bool { return n.slot("pki").State == model.Active && n.slot("vault").State == model.Active })
		if _, err := n.keyferry("", "keys", "restore", "pki", "root-2026", "--escrow"); err == nil || !strings.Contains(err.Error(), "approval of 2 people") {
			t.Fatalf("without an approval: %v", err)
		}

		var waiting []approvals.View
		if err := json.Unmarshal([]byte(n.must("", "approvals", "-o", "json")), &waiting); err != nil {
			t.Fatal(err)
		}

		for name, a := range people {
			a.login(name, demoPerson{name: name}.own())
			a.approve(waiting[0].ID)
		}
	}

	killed := func(step string) {
		t.Helper()
		if state := n.daemon.wait(); !strings.Contains(state, "killed") {
			t.Fatalf("%s: the daemon ended so: %s", step, state)
		}
	}

	for _, step := range []string{"escrow: handed on", "escrow: recorded"} {
		approved()
		if err := setSteps(n.conf, step); err != nil {
			t.Fatal(err)
		}
		if out, err := n.keyferry("", "keys", "restore", "pki", "root-2026", "--escrow"); err == nil {
			t.Errorf("%s: the recovery has ended:\n%s", step, out)
		}

		killed(step)
		if step == "escrow: recorded" {
			if err := setSteps(n.conf, "import: unwrapped"); err != nil {
				t.Fatal(err)
			}
		}
		n.start()
	}

	killed("import: unwrapped")
	n.start()
	n.wait("the key is there again", func() bool { return len(state().Keys[0].Nodes) == 1 })
	if out := n.must("", "keys", "show", "pki", "root-2026"); !strings.Contains(out, key.Fingerprint) || !strings.Contains(out, "In escrow") {
		t.Errorf("the key:\n%s", out)
	}
}
