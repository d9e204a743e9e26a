package node

import (
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestRestartsTakeTurns creates keys on node1. All nodes restart their application, never two at once, and stop where it
// does not come back. The application is a script that logs when it goes down and comes up.
func TestRestartsTakeTurns(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	newSlot(t, members, "ca", model.Generated)
	travellers(t, members[0], "ca", model.SyncPolicy{Mode: model.Automatic})
	dir := t.TempDir()

	log := filepath.Join(dir, "log")
	broken := filepath.Join(dir, "broken")
	for _, m := range members {
		script := fmt.Sprintf("#!/bin/sh\necho down-%[1]s >>%[2]s\nsleep 0.5\n[ ! -e %[3]s ] || exit 1\necho up-%[1]s >>%[2]s\n", m.Name(), log, broken)
		if err := os.MkdirAll(m.node.cfg.RestartDir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(m.node.cfg.RestartDir, "restart"), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	one := members[0]
	if err := one.Apps.Put(t.Context(), console,
		model.App{Name: "ca", Slots: []string{"ca"}, Restart: model.Restart{Kind: model.RestartCommand, Target: "restart"}}, nil); err != nil {
		t.Fatal(err)
	}

	events := func() []string {
		b, _ := os.ReadFile(log) // absent before the first restart
		return strings.Fields(string(b))
	}
	defer func() {
		if t.Failed() {
			t.Logf("%v\n%+v", events(), one.State().Apps["ca"])
		}
	}()

	create := func(label string) {
		t.Helper()
		if _, err := one.Issuing.Create(t.Context(), console, "ca", issuing.NewKey{Label: label}); err != nil {
			t.Fatal(err)
		}
	}

	restartedSince := func(n int) {
		t.Helper()
		nodetest.Eventually(t, "all nodes have restarted it", func() bool {
			app := one.State().Apps["ca"]
			since := events()[n:]
			return !slices.ContainsFunc(members, func(m *Member) bool {
				return !slices.Contains(since, "up-"+m.Name()) || !app.Runs[m.Name()].OK || !m.Apps.Again("ca").IsZero() || len(m.Apps.Holds("ca")) > 0
			}) && len(app.Turns) == 0
		})
	}

	create("first")
	restartedSince(0)

	before := len(events())
	if err := os.WriteFile(broken, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	create("second")
	var failed *Member
	nodetest.Eventually(t, "every node shows that two nodes have stopped", func() bool {
		at := slices.IndexFunc(members, func(m *Member) bool { return one.State().Apps["ca"].Failed(m.Name()) })
		if at < 0 {
			return false
		}

		failed = members[at]
		return !slices.ContainsFunc(members, func(m *Member) bool {
			stopped := 0
			for _, h := range m.Apps.Holds("ca") {
				if h.Stopped() && strings.Contains(h.Cause, "failed on "+failed.Name()) {
					stopped++
				}
			}
			return stopped != 2
		})
	})

	if err := os.Remove(broken); err != nil {
		t.Fatal(err)
	}
	if _, err := failed.Apps.Restart(t.Context(), console, "ca"); err != nil {
		t.Fatal(err)
	}
	restartedSince(before)

	down := ""
	for _, e := range events() {
		what, node, _ := strings.Cut(e, "-")
		if down != "" && down != node {
			t.Fatalf("%s while it is down on %s", e, down)
		}
		down = ""
		if what == "down" {
			down = node
		}
	}
}

// TestOwnChangesNotifyApplications changes a token through Keyferry. A restart is planned each time, and only then.
func TestOwnChangesNotifyApplications(t *testing.T) {
	t.Parallel()
	a := newAppNode(t, nil)
	newSlot(t, []*Member{a.Member}, "ca", model.Generated)
	a.app(t, model.App{Name: "ca", Slots: []string{"ca"}}, "true")

	notifies := func(what string, want bool, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		if planned := !a.Apps.Again("ca").IsZero(); planned != want {
			t.Errorf("%s: a restart is planned: %t", what, planned)
		}
		if _, err := a.Apps.Restart(t.Context(), console, "ca"); err != nil { // replaces the plan
			t.Fatal(err)
		}
	}

	key, err := a.Issuing.Create(t.Context(), console, "ca", issuing.NewKey{Label: "root"})
	notifies("create", true, err)
	wanted := issuing.CertificateSpec{Use: issuing.ForCode, Name: "Signer"}
	request, err := a.Issuing.Request(t.Context(), console, "ca", key.Fingerprint, wanted)
	notifies("request", false, err)
	notifies("certify", true, a.Issuing.Issue(t.Context(), console, "ca", key.Fingerprint, issuing.CertifyRequest{CertificateSpec: wanted}))
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "request.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: request}), 0o600); err != nil {
		t.Fatal(err)
	}

	authorities(t, dir)
	reply, err := os.ReadFile(filepath.Join(dir, "reply.pem"))
	if err != nil {
		t.Fatal(err)
	}

	notifies("import a certificate", true, a.Issuing.Import(t.Context(), console, "ca", key.Fingerprint, reply))
	if err := a.Keys.Rename(t.Context(), console, "ca", key.Fingerprint, inventory.NewNames{Label: "signer"}); err != nil {
		t.Fatal(err)
	}
	a.waitRun(t, "ca", "a key was renamed in slot ca")
}
