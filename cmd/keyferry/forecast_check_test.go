package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/daemon/config"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodekey"
)

func TestRestartObjections(t *testing.T) {
	problem := func(severity string) func(*restartInputs) {
		return func(f *restartInputs) {
			if err := json.Unmarshal([]byte(`[{"severity":"`+severity+`","text":"The disk is full."}]`), &f.status.Problems); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []struct {
		name   string
		change func(*restartInputs)
		says   string // "" if it is harmless
	}{
		{"all is well", func(*restartInputs) {}, ""},
		{"the same version", func(f *restartInputs) { f.program = f.status.Version }, ""},
		{"not a member", func(f *restartInputs) { f.status.Member, f.status.Quorum = false, false }, ""},
		{"a warning", problem("warn"), ""},
		{"a problem", problem("bad"), "disk is full"},
		{"a downgrade", func(f *restartInputs) { f.status.Version = "v1.10.0" }, "is older"},
		{"a daemon that was built by hand", func(f *restartInputs) { f.status.Version = "b7f3075" }, "not known whether"},
		{"sealed", func(f *restartInputs) { f.status.Member, f.status.Sealing.Sealed = false, "no passphrase" }, "is sealed"},
		{"a passphrase", func(f *restartInputs) { f.status.Sealing.Protector = cluster.ByPassphrase }, "stays sealed"},
		{"a passphrase, not a member", func(f *restartInputs) { f.status.Member, f.status.Sealing.Protector = false, cluster.ByPassphrase }, "stays sealed"},
		{"a passphrase file", func(f *restartInputs) { f.status.Sealing.Protector = cluster.ByCredential }, "still opens"},
		{"a TPM", func(f *restartInputs) { f.status.Sealing.Protector = cluster.ByTPM }, "still opens"},
		{"a closed slot", func(f *restartInputs) { f.forecast.Slots[0].Opens = false }, "Slot ca stays closed"},
		{"an application", func(f *restartInputs) { f.forecast.Apps = []coverage.AppForecast{{App: "ejbca"}} }, "ejbca"},
		{"no majority", func(f *restartInputs) { f.status.Quorum = false }, "no majority"},
		{"the last vote", func(f *restartInputs) { f.forecast.Quorum = "While it is offline: 1 of 2" }, "needs this node"},
		{"a doubt", func(f *restartInputs) { f.forecast.Doubt = "last report" }, "last report"},
		{"a job", func(f *restartInputs) { f.jobs[0].State = acts.JobRunning }, "job"},
	} {
		f := restartInputs{
			program:  "v1.2.1-0.20261226091011-68a46f8b1234",
			status:   api.Status{Version: "v1.2.0", Member: true, Quorum: true, Sealing: nodekey.Sealing{Protector: cluster.ByFile}},
			forecast: coverage.Forecast{Slots: []coverage.SlotForecast{{Slot: "ca", Opens: true}}},
			jobs:     []acts.Job{{State: acts.JobDone}},
		}
		c.change(&f)
		got := f.objections()
		if c.says == "" && len(got) != 0 || c.says != "" && (len(got) != 1 || !strings.Contains(got[0], c.says)) {
			t.Errorf("%s: %q, want %q", c.name, got, c.says)
		}
	}
}

func TestRestartCheck(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	expect := func(status int, says string) {
		t.Helper()
		out, err := n.keyferry("", "forecast", "--check", "--config", n.conf)
		got := 0
		if err != nil {
			got, out = exitStatus(err), out+err.Error()
		}
		if got != status || !strings.Contains(out, says) {
			t.Fatalf("status %d, want %d with %q:\n%s", got, status, says, out)
		}
	}
	modified := func(at time.Time) {
		t.Helper()
		if err := os.Chtimes(n.conf, at, at); err != nil {
			t.Fatal(err)
		}
	}
	expect(1, "no daemon answers")
	n.start()
	expect(0, "Nobody is needed")

	n.must("", "init", "--name", "test")
	n.must("", "slots", "create", "auto", "--mode", "generated")
	tried := n.slot("auto").Tried
	n.wait("nobody is needed", func() bool { _, err := n.keyferry("", "forecast", "--check", "--config", n.conf); return err == nil })
	if !n.slot("auto").Tried.After(tried) {
		t.Error("the stored code was not tried")
	}

	modified(time.Now().Add(time.Second))
	expect(3, "has not applied")
	modified(time.Now().Add(-time.Hour))

	n.must("a long code\n", "slots", "create", "root-ca", "--mode", "manual")
	expect(3, "Slot root-ca stays closed")
	n.must("a long passphrase\n", "protect", "passphrase")
	expect(3, "stays sealed")
}
