package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The only node of a cluster loses its log. Nothing pretends to repair it, and the way out that it names keeps its keys.
func TestRepairOfTheOnlyNode(t *testing.T) {
	t.Parallel()
	n := newLoneNode(t)
	data := filepath.Join(filepath.Dir(n.conf), "data")
	repair := func(flags ...string) []string { return append([]string{"repair", "--config", n.conf}, flags...) }
	n.start()
	n.must("", "init")
	n.must("", "slots", "create", "ca", "--mode", "generated")
	n.must("", "keys", "create", "ca", "--label", "root")
	n.refuses("stop it first", "", repair()...)
	n.daemon.stop()
	if out := n.must("", repair()...); !strings.Contains(out, "No damage") {
		t.Error(out)
	}
	n.refuses("knows no other node", "", repair("--state")...)
	n.refuses("has lost nothing", "", repair("--start-over")...)

	log := filepath.Join(data, "cluster", "log.db")
	if err := os.Remove(log); err != nil {
		t.Fatal(err)
	}

	for _, args := range [][]string{{"serve", "--config", n.conf}, {"serve", "--check", "--config", n.conf}, repair()} {
		out, err := exec.CommandContext(t.Context(), os.Args[0], args...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), log+" is missing") || !strings.Contains(string(out), "--start-over") {
			t.Errorf("%s: %v\n%s", args, err, out)
		}
	}

	aside := func() []string {
		found, _ := filepath.Glob(filepath.Join(data, "set-aside-*", "cluster", "committed"))
		return found
	}

	if out := n.must("", repair("--start-over", "--dry-run")...); !strings.Contains(out, "Would set aside") || len(aside()) != 0 {
		t.Errorf("a dry run: %s, %v", out, aside())
	}
	said := n.must("", repair("--start-over")...)
	if len(aside()) != 1 {
		t.Errorf("nothing was kept: %s", said)
	}

	n.start()
	n.must("", "init")
	n.wait("the key is back", func() bool {
		out, _ := n.keyferry("", "keys", "list", "--slot", "ca")
		return strings.Contains(out, "root")
	})
}

// A node that gives way to another cluster starts as a new one, and still opens its generated slots.
func TestRepairForTwoClusters(t *testing.T) {
	t.Parallel()
	n := newLoneNode(t)
	n.start()
	n.must("", "init")
	n.must("", "slots", "create", "ca", "--mode", "generated")
	n.must("", "keys", "create", "ca", "--label", "root")
	n.daemon.stop()

	n.refuses("add --yes", "", "repair", "--config", n.conf, "--two-clusters")
	if out := n.must("", "repair", "--config", n.conf, "--two-clusters", "--yes"); !strings.Contains(out, "new invitation") {
		t.Error(out)
	}

	n.start()
	n.must("", "init")
	n.wait("the key is back", func() bool {
		out, _ := n.keyferry("", "keys", "list", "--slot", "ca")
		return strings.Contains(out, "root")
	})
}
