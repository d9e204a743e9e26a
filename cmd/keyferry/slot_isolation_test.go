package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestIsolationCommands(t *testing.T) {
	t.Parallel()
	n := newLoneNode(t)
	n.start()
	n.must("", "init", "--name", "test")
	n.must("", "slots", "create", "payments", "--mode", "generated")

	prints := func(pattern string, args ...string) {
		t.Helper()
		if out := n.must("", args...); !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("keyferry %v prints %q, want %q", args, out, pattern)
		}
	}

	fails := func(words string, args ...string) {
		t.Helper()
		if _, err := n.keyferry("", args...); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("keyferry %v: %v, want %q", args, err, words)
		}
	}

	set := []string{"policies", "set", "key.destroy", "--slot", "payments", "--needs", "1"}
	fails("too few officers", set...)
	fails("replaced the temporary password", set...)
	for name, role := range map[string]string{"ida": "crypto-officer=payments", "ivo": "crypto-officer=payments", "carl": "crypto-officer"} {
		added := answerOf[struct {
			Password string `json:"temporary_password"`
		}](n, "people", "add", name, "--role", role)
		if name != "carl" {
			fails("temporary passwords are changed: "+name, set...)
		}
		n.must(added.Password+"\nthe long secret of somebody\n", "people", "change-password", name)
	}

	prints(`Isolated +no\n.*ida, ivo\nWould lose access +carl`, "slots", "isolation", "payments")
	prints(`Isolated +yes\n.*\nExcluded +carl`, "slots", "isolation", "payments", "--on")
	prints(`Isolated +no`, "slots", "isolation", "payments", "--off")
	fails("no slot", "slots", "isolation", "other")

	fails("only the cluster", "policies", "set", "node.remove", "--slot", "payments", "--needs", "1")
	fails("must not be empty", "policies", "set", "key.destroy", "--slot", "", "--needs", "1")
	prints(`^The policy on “Destroy key on every node” is set.\n$`, set...)
	prints(`key.destroy +1 +crypto-officer`, "policies", "--slot", "payments")
	prints(`^The account carl is removed.\n$`, "people", "remove", "carl")
	prints(`^\[\]`, "policies", "-o", "json")
	fails("approv", "policies", "remove", "key.destroy", "--slot", "payments")
}
