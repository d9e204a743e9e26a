package main

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/fsm"
)

// oneLogin uses the console of the first node, which is newer, for the second. A program before protocol 4 takes no forwarded
// requests: the console says so, and nothing is done there. Once upgraded it takes them, although the third node is still older.
func (u *upgrade) oneLogin() {
	v := u.administrator()
	older := u.Nodes[1]
	shows := func(resp *http.Response, wants ...string) {
		u.t.Helper()
		text := v.read(resp)
		for _, want := range wants {
			if !strings.Contains(text, want) {
				u.t.Errorf("no %q in %s", want, text)
			}
		}
	}

	create := func(nodes ...string) *http.Response {
		fields := []string{"label", "Everywhere", "mode", fsm.Generated}
		for _, name := range nodes {
			fields = append(fields, "on", name)
		}
		return v.do(http.MethodGet, v.post(http.StatusSeeOther, "/new-slot", fields...).Header.Get("Location"), nil)
	}

	shows(v.do(http.MethodGet, "/on/"+older.Name+"/hsm", nil), "runs an older version", older.Config.WebConf.URL)
	shows(v.post(http.StatusConflict, "/on/"+older.Name+"/slots/"+demoCA+"/deactivate"), "nothing was done")
	shows(create(u.Nodes[0].Name, older.Name), "Done on 1 of 2 nodes", "Older version")
	if out := u.must(1, "", "audit", "--node", older.Name, "--who", "alice", "-o", "json"); strings.Contains(out, "alice") {
		u.t.Errorf("the older node has acted:\n%s", out)
	}

	u.replace(1, u.newer)
	u.works("with two newer nodes")
	shows(create(older.Name), "is ready on "+older.Name)
	u.works("after a forwarded form")
	if out := u.must(2, "", "audit", "--action", fsm.NoteLogin, "-o", "json"); !strings.Contains(out, "through "+u.Nodes[0].Name) {
		u.t.Errorf("the older node's audit log does not show the forwarded form:\n%s", out)
	}
	u.replace(1, u.older)
}

// forwards has the first node, which is newer, forward a form to the second, whose older program takes such requests.
func (u *upgrade) forwards() {
	v := u.administrator()
	older := u.Nodes[1].Name
	posted := v.post(http.StatusSeeOther, "/new-slot", "label", "Everywhere", "mode", fsm.Generated, "on", u.Nodes[0].Name, "on", older)
	if text := v.read(v.do(http.MethodGet, posted.Header.Get("Location"), nil)); !strings.Contains(text, "is ready on "+u.Nodes[0].Name+" and "+older) {
		u.t.Errorf("a form for a newer and an older node:\n%s", text)
	}
	if text := v.read(v.do(http.MethodGet, "/on/"+older+"/hsm", nil)); !strings.Contains(text, "Everywhere") {
		u.t.Errorf("a page of the older node:\n%s", text)
	}
	u.works("after a form for an older node")
}

// administrator creates the first account, and logs in on the first node.
func (u *upgrade) administrator() *visitor {
	const password = "a long way to Tipperary"
	n := u.Nodes[0]
	owner, err := os.ReadFile(filepath.Join(n.Config.DataDir, "owner.pem"))
	u.done(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(owner)
	jar, err := cookiejar.New(nil)
	u.done(err)
	v := &visitor{u.t, n.Config.WebConf.URL, &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
		http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}}
	first, err := api.CreateFirstCode.Call(u.t.Context(), api.NewSocketClient(n.Config.Socket), api.None{})
	u.done(err)
	v.post(http.StatusSeeOther, "/setup", "code", first.Code, "name", "alice", "password", password, "again", password)
	v.post(http.StatusSeeOther, "/login", "name", "alice", "password", password)
	return v
}
