package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

func TestReplacingARecipientKeepsWhatIsNotNamed(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/first" || r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer hook.Close()

	dir := t.TempDir()
	allow := func(c *config.File, _ int) { c.Allowed = []string{hook.Listener.Addr().String()} }
	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), allow)
	n.start()
	n.must("", "init", "--name", "pki")

	create := func(flags string) []string { return strings.Fields("notifications recipients create hook " + flags) }
	n.must(hook.URL+"/first\nsecret\n", create("--kind json --bearer --severity urgent --no-approvals")...)
	n.must("\n", create("--replace --severity note")...)
	n.must("", "notifications", "test", "hook")

	var r model.Recipient
	if err := json.Unmarshal([]byte(n.must("", create("--replace --key-labels -o json")...)), &r); err != nil {
		t.Fatal(err)
	}
	if r.Kind != "json" || r.Severity != "info" || r.Approvals || !r.KeyLabels {
		t.Errorf("after two changes: %+v", r)
	}

	n.refuses("enter the bearer secret again", hook.URL+"/second\n", create("--replace")...)
	n.must(hook.URL+"/second\n", create("--replace --bearer=false")...)
}
