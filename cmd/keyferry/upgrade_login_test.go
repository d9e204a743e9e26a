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
	"github.com/keyferry/keyferry/cluster/model"
)

// forwards has the first node, which is newer, forward a form to the second, whose older program takes such requests.
func (u *upgrade) forwards() {
	v := u.administrator()
	older := u.Nodes[1].Name
	posted := v.post(http.StatusSeeOther, "/new-slot", "label", "Everywhere", "mode", model.Generated, "no_backup", "yes",
		"on", u.Nodes[0].Name, "on", older)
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
