package main

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/slots"
)

func TestSlotFor(t *testing.T) {
	t.Parallel()
	n := newLoneNode(t)
	n.start()
	n.must("", "init", "--name", "test")
	n.recoveryCode()

	for args, want := range map[string]string{
		"plain":                          "generated automatic",
		"root --for offline-root":        "manual approval new-ca ca",
		"open --for servers --allow any": "generated automatic",
		"own --for escrow --mode generated --sync files --allow ca": "generated manual ca",
	} {
		n.must("correct horse 1\n", strings.Fields("slots create "+args)...)
		list := answerOf[api.ListSlotsResponse](n, "slots", "list")
		s := list.Slots[slices.IndexFunc(list.Slots, func(s model.Slot) bool { return s.Label == strings.Fields(args)[0] })]
		if got := strings.Join(append([]string{s.Seats[list.Node].Mode, s.Sync.Mode}, s.Settings.Uses...), " "); got != want {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}

	for flag, want := range map[string]string{"--for": "one of root-ca", "--allow": `no purpose "fun"`} {
		if _, err := n.keyferry("", "slots", "create", "other", flag, "fun"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s fun: %v", flag, err)
		}
	}
}

func TestSlotDefaults(t *testing.T) {
	t.Parallel()
	first := emptyNode(t, "node1")
	first.must("", "init", "--name", "pki")
	first.admits("node2")

	create := func(args string) error {
		_, err := exactCommandLine(first.socket, caCode+"\n", strings.Fields("slots create "+args)...)
		return err
	}
	refuses := func(args, reason string) {
		t.Helper()
		if err := create(args); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v", args, err)
		}
	}
	has := func(label string, err error, nodes int, domain, seal bool) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", label, err)
		}

		first.wait(label+" has its nodes and its protection", func() bool {
			return slices.ContainsFunc(answerOf[api.ListSlotsResponse](first, "slots", "list").Slots, func(s model.Slot) bool {
				joined := !s.OutsideDomain("node1") && !s.OutsideDomain("node2")
				return s.Label == label && len(s.Seats) == nodes && (s.Domain.ID != "" && joined) == domain && s.Sync.Seal == seal
			})
		})
	}

	refuses("early", "--no-backup")
	refuses("early --for root-ca --no-backup", "--domain=false")
	has("early", create("early --for online-ca --no-backup --domain=false --node node1"), 1, false, false)

	first.recoveryCode()
	refuses("early --for online-ca --if-not-exists --node node1", "--domain is off instead of on")
	refuses("early --for online-ca --node node1", "--domain is off instead of on")
	refuses("early --for online-ca --node node2", "exists without the key domain")
	refuses("early --mode manual --node node2", "which people could take")
	has("plain", create("plain"), 2, false, false)
	for _, line := range []string{"slots mode plain manual", "applications create ejbca --slot plain --codes file"} {
		_, err := exactCommandLine(first.socket, caCode+"\n", strings.Fields(line)...)
		if err == nil || !strings.Contains(err.Error(), "keyferry domains create plain") {
			t.Errorf("%s: %v", line, err)
		}
	}

	has("known", create("known --mode manual"), 2, true, false)
	has("sealed", create("sealed --for root-ca --non-extractable"), 2, false, true)

	rootIs := func(state model.SeatState) {
		t.Helper()
		first.wait("both tokens of the root are "+string(state), func() bool {
			return slices.ContainsFunc(answerOf[api.ListSlotsResponse](first, "slots", "list").Slots, func(s model.Slot) bool {
				return s.Label == "sealed" && s.Seats["node1"].State == state && s.Seats["node2"].State == state
			})
		})
	}
	rootIs(model.Active)
	first.must("", "slots", "deactivate", "sealed", "--backup=false")
	rootIs(model.Down)
	first.must(caCode+"\n", "slots", "activate", "sealed")
	rootIs(model.Active)

	request := slots.Request{NewSlot: slots.NewSlot{Label: "by-api", Code: []byte(caCode)}, For: "root-ca"}
	_, err := api.CreateSlot.Call(t.Context(), api.NewSocketClient(first.socket), request)
	has("by-api", err, 2, true, false)

	request.Label = "relayed"
	_, err = api.CreateSlot.Call(t.Context(), api.NewSocketClient(first.socket).On("node2"), request)
	if err == nil || !strings.Contains(err.Error(), "only_here") {
		t.Errorf("a call that cannot reach all nodes: %v", err)
	}

	has("no-ca", create("no-ca --mode manual --allow other --node node1"), 1, false, false)
	_, err = exactCommandLine(first.socket, "", "slots", "purposes", "no-ca", "--allow", "ca")
	if err == nil || !strings.Contains(err.Error(), "could take CA keys") {
		t.Errorf("allowing CA keys that the code takes: %v", err)
	}
	first.must("", "slots", "purposes", "no-ca", "--allow", "ca", "--domain=false")

	has("open", create("open --mode manual --domain=false --node node1"), 1, false, false)
	for slot, warns := range map[string]bool{"open": true, "plain": false, "known": false} {
		made := answerOf[issuing.Created](first, "keys", "create", slot, "root")
		if strings.Contains(made.Exposure, "can take this CA key") != warns {
			t.Errorf("a CA key in slot %s has the warning %q", slot, made.Exposure)
		}
	}

	file := filepath.Join(t.TempDir(), "key.pem")
	openssl := exec.Command(hsmtest.Tool(t, "openssl"), "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", file)
	if out, err := openssl.CombinedOutput(); err != nil {
		t.Fatalf("openssl: %v\n%s", err, out)
	}
	first.says(nil, "keys create open other --dry-run", "can take this CA key")
	first.says(nil, "keys import open "+file+" imported --purpose ca --dry-run", "can take this CA key")
	first.says(nil, "keys import open "+file+" imported --purpose ca --yes", "can take this CA key")

	// Other purposes leave the CA key in its slot.
	first.must("", "slots", "purposes", "plain", "--allow", "other")
	_, err = exactCommandLine(first.socket, "", strings.Fields("applications create nginx --slot plain --codes file")...)
	if err == nil || !strings.Contains(err.Error(), `slot "plain" has CA keys`) {
		t.Errorf("an application for a slot that still has a CA key: %v", err)
	}

	// Without a backup on another machine, that key stays extractable.
	first.must("", "slots", "sync", "plain", "--non-extractable")
	_, err = exactCommandLine(first.socket, "", strings.Fields("applications create nginx --slot plain --codes file")...)
	if err == nil || !strings.Contains(err.Error(), "what they wait for") {
		t.Errorf("an application for a slot whose CA key waits: %v", err)
	}

	for _, flag := range []string{"--non-extractable=false", "--types=RSA"} {
		_, err = exactCommandLine(first.socket, "", "slots", "sync", "sealed", flag)
		if err == nil || !strings.Contains(err.Error(), "--yes") {
			t.Errorf("a script ends the protection with %s: %v", flag, err)
		}
	}
	first.says(nil, "slots sync sealed --types RSA --yes", "can take the CA keys", "only RSA keys")
}
