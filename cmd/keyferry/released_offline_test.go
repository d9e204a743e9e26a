package main

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
)

// offlineRoot is the slot of the offline machine, and the label of its key.
const offlineRoot = "root"

// newOffline configures a daemon as newReleased does, for the files of the offline machine.
func newOffline(t *testing.T, r release, dir, name string) *releasedNode {
	t.Helper()
	n := newReleased(t, r, dir, name, plainNode)
	n.releasedFacts = r.facts(t, "offline/facts.json")
	return n
}

// The offline machine opens with its declaration, its policies and its carried backup, and its spare card opens an older one.
func TestReleasedOfflineMachine(t *testing.T) {
	eachRelease(t, withExports, testReleasedOfflineMachine)
}

func testReleasedOfflineMachine(t *testing.T, r release) {
	dir := t.TempDir()
	r.unpack(t, "offline/node.tar.gz", dir)
	n := newOffline(t, r, dir, "node1")
	n.startInThePast()
	n.activate(offlineRoot)

	n.checkRoot("node1")
	n.checkTwoPersonRule(api.ListPolicySets.Call(t.Context(), api.NewSocketClient(n.socket), api.None{}))
	n.checkFields(map[string]string{"0.places.0.place": "Safe in room 12", "0.counts": "true"}, "backup", "carried", "list")

	if out, err := n.withSpare("backup", "drill", r.file("offline/backup.tar")); err != nil || !strings.Contains(out, "1 verified") {
		t.Errorf("a drill with the spare card: %v\n%s", err, out)
	}
}

// On a new machine, the spare card opens a backup that is older than itself, but only with its file.
func TestReleasedSpareFile(t *testing.T) { eachRelease(t, withExports, testReleasedSpareFile) }

func testReleasedSpareFile(t *testing.T, r release) {
	n := newOffline(t, r, t.TempDir(), "node5")
	file := r.file("offline/backup.tar")
	n.start()
	n.restoreState(n.Recovery+"\n"+n.Password+"\n", file, "olga")
	n.must(n.Code+"\n", "slots", "create", offlineRoot)
	if mode := n.slot(offlineRoot).Mode; mode != model.Manual {
		t.Errorf("the slot has come back in the mode %s", mode)
	}

	if out, err := n.withSpare("backup", "restore", file, "--all-slots"); err == nil || !strings.Contains(out, "does not open the keys in this backup") {
		t.Fatalf("a restore without the spare's file: %v\n%s", err, out)
	}
	if out, err := n.withSpare("backup", "restore", file, "--all-slots", "--spare-file", r.file("offline/spare.json")); err != nil {
		t.Fatalf("a restore with the spare's file: %v\n%s", err, out)
	}
	n.checkRoot("node5")
}

// checkRoot requires an offline machine with the stored key.
func (n *releasedNode) checkRoot(name string) {
	type setting struct{ Key, Value string }
	settings := answerOf[struct{ Settings []setting }](n.loneNode, "cluster", "settings").Settings
	if !slices.Contains(settings, setting{"offline", "yes"}) {
		n.t.Errorf("the machine is not declared offline: %v", settings)
	}

	n.wait("the token has the root key", func() bool {
		return n.field("0.nodes."+name, "keys", "list") == string(coverage.Present) && n.field("0.key.fingerprint", "keys", "list") == n.Keys[0].Fingerprint
	})
}

// withSpare runs a command that reads the recovery code and the spare card. It is a process, because the card is a token of SoftHSM.
func (n *releasedNode) withSpare(args ...string) (string, error) {
	dir := n.t.TempDir()
	n.from.unpack(n.t, "offline/spare.tar.gz", dir)
	reader := hsmtest.SoftHSM(n.t, dir)

	c := exec.CommandContext(n.t.Context(), os.Args[0], append(args, "--reader", "--module", reader.Path, "--socket", n.socket)...)
	c.Env = append(os.Environ(), "SOFTHSM2_CONF="+reader.Env["SOFTHSM2_CONF"])
	c.Stdin = strings.NewReader(n.Recovery + "\n" + n.CardPIN + "\n")
	out, err := c.CombinedOutput()
	return string(out), err
}
