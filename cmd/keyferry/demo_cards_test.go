package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// useDemoCards follows the welcome text: each holder inserts their card and registers it, with the PIN and password that it shows.
func useDemoCards(t *testing.T, d *testDemo) {
	t.Helper()
	if d.Cards == nil || len(d.Cards.Cards) != 5 {
		t.Fatalf("the cards are %+v", d.Cards)
	}

	desk := func(in string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
		cmd.Env = append(os.Environ(), "KEYFERRY_SOCKET="+d.Nodes[0].Socket, "KEYFERRY_CARD_MODULE="+d.Cards.Module, "SOFTHSM2_CONF="+d.Cards.Env["SOFTHSM2_CONF"])
		cmd.Stdin = strings.NewReader(in)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("keyferry %v: %v\n%s", args, err, out)
		}
		return string(out)
	}

	for _, c := range d.Cards.Cards {
		in := filepath.Join(d.Cards.Reader, c.Name)
		out := filepath.Join(d.Cards.Drawer, c.Name)
		if err := os.Rename(out, in); err != nil {
			t.Fatal(err)
		}
		if c.Name != "spare" && c.Name != "blank" {
			desk(c.Password+"\n"+c.PIN+"\n", "custodians", "cards", "add", c.Name, "--reader")
		} else if list := desk("", "card", "list"); !strings.Contains(list, "Software card "+c.Name) || strings.Contains(list, "P-384") != (c.Name == "spare") {
			t.Errorf("the card %s is listed as:\n%s", c.Name, list)
		}
		if err := os.Rename(in, out); err != nil {
			t.Fatal(err)
		}
	}
}
