package main

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestFirstStartOfADaemon makes a cluster by the pages of a real daemon that belongs to none, with the code that
// its command line prints. The listener goes over to the other certificate while the daemon runs.
func TestFirstStartOfADaemon(t *testing.T) {
	t.Parallel()
	n := newLoneNode(t)
	n.start()
	shown := func() string {
		t.Helper()
		c, err := tls.Dial("tcp", n.console(), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		return cluster.Fingerprint(c.ConnectionState().PeerCertificates[0].Raw)
	}
	var code struct{ Code, Fingerprint, For string }
	if err := json.Unmarshal([]byte(n.must("", "setup-code", "-o", "json")), &code); err != nil {
		t.Fatal(err)
	}
	first := shown()
	n.metrics("", metricsToken, "keyferry_member 0", `keyferry_info{node="node1"`)
	if code.For != "node" || code.Fingerprint != first {
		t.Errorf("%s, and the browser sees %s", code.Fingerprint, first)
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	defer client.CloseIdleConnections()
	post := func(path string, form url.Values) {
		t.Helper()
		resp, err := client.PostForm("https://"+n.console()+path, form)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusSeeOther {
			t.Fatalf("%s: %s", path, resp.Status)
		}
	}
	post("/start", url.Values{"code": {code.Code}})
	const password = "a long way to Tipperary"
	post("/found", url.Values{"cluster": {"test"}, "name": {"alice"}, "password": {password}, "again": {password}})
	n.wait("the first administrator is there", func() bool {
		people, err := n.keyferry("", "people", "list")
		return err == nil && strings.Contains(people, "alice")
	})
	var st api.Status
	if err := json.Unmarshal([]byte(n.must("", "status", "-o", "json")), &st); err != nil {
		t.Fatal(err)
	}
	if now := shown(); !st.Member || st.Cluster.Name != "test" || now != st.Fingerprint || now == first {
		t.Errorf("%+v, and the browser sees %s", st, now)
	}
	n.metrics(filepath.Join(filepath.Dir(n.conf), "data", "owner.pem"), metricsToken, "keyferry_member 1", "keyferry_cluster_quorum 1", `keyferry_node_answers{node="node1"} 1`)
	n.metrics("", metricsToken[1:], "wrong or missing token")
	if _, err := n.keyferry("", "setup-code"); err == nil {
		t.Error("there is a code where there is an administrator")
	}
	var l coverage.Losses
	if err := json.Unmarshal([]byte(n.must("", "nodes", "show", "--losses", st.Node, "-o", "json")), &l); err != nil || !l.Member || !l.Owner {
		t.Errorf("%+v, %v", l, err)
	}
	if _, err := n.keyferry("", "nodes", "show", "--losses", "nobody"); err == nil || !strings.Contains(err.Error(), "no node") {
		t.Errorf("losses of no node: %v", err)
	}
}

// A daemon starts without a slow HSM, and signs once that answers.
func TestStartWithSlowHSM(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	module, faulty := hsmtest.NewFaulty(t, dir, hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")))
	n := configured(t, dir, "node1", module, func(*config.File, int) {})
	n.start()
	n.must("", "init")
	n.daemon.stop()
	faulty.Set(t, hsmtest.Fault{Call: "C_Initialize", Do: hsmtest.Slow, Value: 8000, Once: true})
	n.start()
	n.must("", "identity", "renew", "--new-key", "--yes")
}
