package main

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/pkcs11/agent"
)

func TestStatusOfSeveralSlots(t *testing.T) {
	dir := t.TempDir()
	socket := dir + "/agent.sock"
	for _, path := range []string{socket + ".7", socket + ".12", socket + ".07", socket + ".100"} {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	status := func(more ...string) (r slotReport) {
		t.Helper()
		out, err := run("the PIN", append([]string{"status", "-o", "json", "--dir", dir, "--socket", socket}, more...)...)
		if !errors.Is(err, errReported) || json.Unmarshal([]byte(out), &r) != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return r
	}

	if r := status(); r.SlotID != 7 || len(r.Others) != 1 || r.Others[0].SlotID != 12 {
		t.Errorf("slot 0 is unused, and the status is %+v", r)
	}
	if r := status("--slot-id", "12"); r.SlotID != 12 || len(r.Others) > 0 || !strings.Contains(r.Problems[0].Message, "enroll --slot-id 12") {
		t.Errorf("one slot: %+v", r)
	}
	if r := status("--pin-file", "-"); r.SlotID != 0 || len(r.Others) > 0 {
		t.Errorf("a PIN goes to other slots: %+v", r)
	}
}

func TestPathsOfASlot(t *testing.T) {
	for args, want := range map[string][2]string{
		"--socket s":                     {agent.DefaultDir, "s"},
		"--socket s --slot-id 3":         {agent.DefaultDir + ".3", "s.3"},
		"--socket s --slot-id 3 --dir d": {"d", "s.3"},
	} {
		c := agentCommand()
		if err := c.ParseFlags(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		c.PreRun(c, nil)
		if got := [2]string{c.Flag("dir").Value.String(), c.Flag("socket").Value.String()}; got != want {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}
}
