package main

import (
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/access/approvals"
)

// addOfficer creates a security officer, who replaces the temporary password. flags give further roles.
func addOfficer(n *loneNode, name string, flags ...string) {
	n.t.Helper()
	made := answerOf[api.TemporaryPassword](n, append([]string{"people", "add", name, "--role", "security-officer"}, flags...)...)
	n.must(made.Password+"\n"+demoPerson{name: name}.own()+"\n", "people", "change-password", name)
}

// approveWaiting has some people approve each request that lacks approvals.
func approveWaiting(n *loneNode, names ...string) {
	n.t.Helper()
	for _, request := range answerOf[[]approvals.View](n, "approvals") {
		if request.State != model.ApprovalWaiting || request.Approved {
			continue
		}

		for _, name := range names {
			person := &approver{t: n.t, webconf: "https://" + n.console()}
			person.login(name, demoPerson{name: name}.own())
			person.approve(request.ID)
		}
	}
}

// TestRestoreUnderTwoPerson: the fewest officers that the set allows restore a cluster, and then a key from a later backup.
func TestRestoreUnderTwoPerson(t *testing.T) {
	t.Parallel()
	start := func(name string) *loneNode {
		dir := t.TempDir()
		n := configured(t, dir, name, hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
		n.start()
		return n
	}

	lost := start("node1")
	lost.must("", "init", "--name", "pki")
	lost.must("", "slots", "create", "ca")
	addOfficer(lost, "ida")
	addOfficer(lost, "ivo")
	code := lost.recoveryCode()
	lost.must("", "policies", "set", "two-person")

	files := map[string]string{}
	for _, key := range []string{"first", "later"} {
		files[key] = filepath.Join(t.TempDir(), key+".tar")
		lost.must("", "keys", "create", "ca", key, "--no-certificate")
		lost.must("", "backup", "create", "--file", files[key])
	}
	lost.daemon.stop()

	n := start("node5")
	has := func(key string) bool {
		_, err := n.keyferry("", "keys", "show", "ca", key)
		return err == nil
	}

	ida := demoPerson{name: "ida"}.own() + "\n"
	ivo := demoPerson{name: "ivo"}.own() + "\n"
	n.refuses("add ivo", code+ida, "cluster", "restore", files["first"], "--as", "ida", "--yes")
	n.refuses("0 of 1 slot", code+ida+ivo, "cluster", "restore", files["first"], "--as", "ida", "--as", "ivo", "--yes")
	n.wait("the node goes on after each approval", func() bool {
		approveWaiting(n, "ida", "ivo")
		return has("first")
	})

	if sets := approvals.CompareSets(answerOf[[]approvals.PolicyView](n, "policies"), ""); !sets[0].InForce {
		t.Errorf("after the restore, the set lacks %v", sets[0].Lacks)
	}

	restore := []string{"backup", "restore", files["later"], "--slot", "ca", "--key", "later"}
	n.refuses("approval of 2 people", code, restore...)
	approveWaiting(n, "ida", "ivo")
	n.must(code, restore...)
	n.wait("the later key is back", func() bool { return has("later") })
}
