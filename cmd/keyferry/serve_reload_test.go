package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/pelletier/go-toml/v2"
)

// change edits the configuration file.
func (n *loneNode) change(edit func(*config.File)) {
	n.t.Helper()
	c, err := config.Read(n.conf)
	if err != nil {
		n.t.Fatal(err)
	}
	edit(&c)
	b, err := toml.Marshal(c)
	if err == nil {
		err = os.WriteFile(n.conf, b, 0o600)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

// A manager stands in for systemd, whose notification socket it has. make test-install uses the real one.
type manager struct {
	t    *testing.T
	conn net.PacketConn
}

// expect reads the next notification, which must contain these texts.
func (m manager) expect(texts ...string) {
	m.t.Helper()
	b := make([]byte, 4096)
	m.conn.SetReadDeadline(time.Now().Add(time.Minute))
	size, _, err := m.conn.ReadFrom(b)
	for _, text := range texts {
		if err != nil || !strings.Contains(string(b[:size]), text) {
			m.t.Fatalf("systemd was told %q, not %q: %v", b[:size], text, err)
		}
	}
}

// TestReload: changed settings take effect while a manual slot stays open, and a wrong file changes nothing.
func TestReload(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	nas := t.TempDir()
	scripts := t.TempDir()
	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	conn, err := net.ListenPacket("unixgram", filepath.Join(dir, "notify"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	systemd := manager{t, conn}
	n.daemon = startCommand(t, "env", "NOTIFY_SOCKET="+conn.LocalAddr().String(), os.Args[0], "serve", "--config", n.conf)
	systemd.expect("READY=1", "WebConf is at")
	reload := func(applied, restart string) {
		t.Helper()
		if r := answerOf[node.Reloaded](n, "reload"); strings.Join(r.Applied, " ") != applied || strings.Join(r.Restart, " ") != restart {
			t.Fatalf("%+v; want %q applied, and %q after a restart", r, applied, restart)
		}
		systemd.expect("RELOADING=1", "MONOTONIC_USEC=")
		systemd.expect("READY=1", strings.ReplaceAll(restart, " ", ", "))
	}

	refused := func(says string) {
		t.Helper()
		if _, err := n.keyferry("", "reload"); err == nil || !strings.Contains(err.Error(), says) {
			t.Fatalf("%v; want %q", err, says)
		}
		systemd.expect("RELOADING=1")
		systemd.expect("READY=1", "changed nothing")
	}

	problem := func(kind string) bool { return strings.Contains(n.must("", "status", "-o", "json"), kind) }
	const failed, pending = "could not reload its configuration", "not applied until its daemon restarts: clock_limit"
	address := func(port int) string { return fmt.Sprintf("127.0.0.1:%d", n.base+port) }
	metrics := func(port int) bool {
		resp, err := http.Get("http://" + address(port) + "/metrics")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	}

	// What a new node has reloaded holds when it becomes a member.
	n.change(func(c *config.File) { c.Backups = []config.Backup{{Name: "nas", Directory: nas}} })
	reload("backup", "")
	n.must("", "init", "--name", "pki")
	n.must(hsmtest.Code+"\n", "slots", "create", "ca", "--mode", "manual")
	n.must("", "keys", "create", "ca", "--label", "root", "--no-certificate")
	n.recoveryCode()

	backedUpIn := func(directory string) bool {
		keys := answerOf[[]catalog.Key](n, "backup", "coverage")
		if len(keys) != 1 || keys[0].Backup.File == "" {
			return false
		}
		_, err := os.Stat(filepath.Join(directory, keys[0].Backup.File))
		return err == nil
	}

	n.wait("the key is backed up", func() bool { return backedUpIn(nas) })

	// Under the same name, another directory gets a backup of its own.
	other := t.TempDir()
	if err := os.WriteFile(filepath.Join(scripts, "web"), []byte("#!/bin/sh\ntest -z \"$NOTIFY_SOCKET\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}

	n.change(func(c *config.File) {
		c.Backups[0].Directory, c.RestartDir, c.Metrics, c.ClockLimit = other, scripts, &config.Metrics{Listen: address(2)}, "10s"
	})

	reload("restart_dir metrics backup", "clock_limit")
	n.wait("the key is backed up again", func() bool { return backedUpIn(other) })
	n.must("", "apps", "add", "web", "--slot", "ca", "--command", "web")
	n.must("", "apps", "restart", "web")
	if !metrics(2) || !problem(pending) || problem(failed) {
		t.Errorf("metrics: %t\n%s", metrics(2), n.must("", "status"))
	}

	// A port that is in use, or a file that cannot be read, changes nothing.
	n.change(func(c *config.File) {
		c.Metrics.Listen = c.WebConf.Listen
		c.Backups[0].Name = "renamed"
	})

	refused("cannot listen")
	n.change(func(c *config.File) {
		c.Metrics = &config.Metrics{Listen: address(2), TokenFile: filepath.Join(dir, "token")}
	})

	refused("metrics.token_file")
	n.change(func(c *config.File) {
		c.Metrics.TokenFile = ""
		c.Backups[0].Directory = filepath.Join(dir, "missing")
	})

	refused("cannot write to")
	good, _ := os.ReadFile(n.conf)
	n.change(func(c *config.File) { c.Name = "other" })
	refused("cannot be renamed")
	if err := os.WriteFile(n.conf, append([]byte("nmae = 1\n"), good...), 0o600); err != nil {
		t.Fatal(err)
	}

	refused("nmae")
	if list := n.must("", "backup", "list"); !metrics(2) || strings.Contains(list, "renamed") || !problem(failed) || !problem(pending) {
		t.Errorf("metrics: %t\n%s%s", metrics(2), list, n.must("", "status"))
	}

	if err := os.WriteFile(n.conf, good, 0o600); err != nil {
		t.Fatal(err)
	}

	n.change(func(c *config.File) {
		c.Metrics.Listen = address(3)
		c.Backups = nil
		c.ClockLimit = ""
	})

	n.daemon.cmd.Process.Signal(syscall.SIGHUP)
	systemd.expect("RELOADING=1")
	systemd.expect("READY=1", "Applied: metrics, backup.")
	n.wait("the key is in the built-in destination", func() bool { return backedUpIn(filepath.Join(dir, "data", "backups")) })
	if metrics(2) || !metrics(3) || problem(failed) || problem(pending) || n.slot("ca").State != model.Active {
		t.Errorf("metrics: %t and %t\n%s", metrics(2), metrics(3), n.must("", "status"))
	}

	reload("", "")
	unapplied := func() bool {
		out, _ := n.keyferry("", "forecast", "--check", "--config", n.conf)
		return strings.Contains(out, "has not applied")
	}
	if unapplied() {
		t.Error("a file that was reloaded counts as changed")
	}

	n.wait("a change with an old date is noticed", func() bool {
		return os.Chtimes(n.conf, time.Time{}, time.Unix(1, 0)) == nil && unapplied()
	})

	var recorded []string
	for _, e := range answerOf[[]model.Entry](n, "audit", "--action", "node.configure") {
		recorded = append(recorded, e.Result)
	}

	slices.Sort(recorded)
	if strings.Join(recorded, " ") != "done done failed started started started" {
		t.Errorf("the audit log has %q", recorded)
	}
	n.daemon.stop()
	systemd.expect("STOPPING=1")

	// A start that must fail does not get as far as the node, which would restart its applications.
	busy, err := net.Listen("tcp", n.console())
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	opts := daemon.Options{ConfigPath: n.conf, Log: io.Discard, AdjustNode: func(*node.Config) { t.Fatal("the node starts") }}
	if err := daemon.Run(t.Context(), opts); err == nil || !strings.Contains(err.Error(), "cannot listen") {
		t.Errorf("with a port that is in use: %v", err)
	}
}
