package main

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/tools/guiderun"
)

const (
	rootSlotCode      = "the code of the root\n"
	rootAdminPassword = "a long way to Tipperary\n"
)

// A workedDesign has the two clusters of the guide: a lone node as the root, and the demo's nodes as the issuing cluster.
type workedDesign struct {
	t             *testing.T
	root, node1   *loneNode
	recoveryCodes map[*loneNode]string
	stick, nas    string
	term          *guiderun.Terminal
}

// TestTwoTierPKI follows the worked design, and cuts the root's power between its ceremonies.
func TestTwoTierPKI(t *testing.T) {
	t.Parallel()
	hsmtest.Tool(t, "openssl")
	w := newWorkedDesign(t)
	steps := printedSteps(t, "../../docs/guides/two-tier-pki.md")
	i := slices.IndexFunc(steps, func(s printedStep) bool { return strings.Contains(s.commands, "root-sheet.txt") })
	steps = slices.Insert(steps, i, carryBackupAway(t))
	for _, s := range steps {
		w.follow(s, "root-backup.tar")
	}

	stepFive := steps[i : i+3]
	for _, s := range stepFive { // as "Hold a ceremony" ends
		w.follow(s, "next-year.tar")
	}

	w.switchRootOn()
	w.checkRoot("next-year.tar")
	w.checkMinutes("next-year.tar")
	w.node1.awaitNoAlerts()
	for n, slot := range map[*loneNode]string{w.root: "RootCA", w.node1: "IssuingCA"} {
		if out := n.must("", "domains", "show", slot); !strings.Contains(out, "has the check value") {
			t.Errorf("slot %s has no key domain:\n%s", slot, out)
		}
	}

	w.restoreRoot()
	for _, s := range stepFive {
		w.follow(s, "restored.tar")
	}
	w.checkRoot("restored.tar")
}

// carryBackupAway returns the commands of the guide on backups, with which step 5 begins.
func carryBackupAway(t *testing.T) printedStep {
	t.Helper()
	page, err := guiderun.ReadPage("../../docs/guides/backups.md")
	if err != nil {
		t.Fatal(err)
	}

	i := slices.IndexFunc(page.Listings, func(l guiderun.Listing) bool { return strings.Contains(l.Text, "drill /media/stick") })
	if i < 0 {
		t.Fatal("the guide on backups does not drill a carried backup")
	}
	return printedStep{"# on the root\n" + page.Listings[i].Text, "Passed: 1 verified, 0 failed, 0 missing\n"}
}

func newWorkedDesign(t *testing.T) *workedDesign {
	dir := t.TempDir()
	w := &workedDesign{t: t, root: newRootMachine(t), recoveryCodes: map[*loneNode]string{}, stick: t.TempDir(), nas: t.TempDir()}
	w.root.must("", "init", "--name", "Example Root", "--offline")
	temporary := w.root.answer("temporary_password", "people", "create", "admin", "--role", "security-officer", "--role", "crypto-officer")
	w.root.must(temporary+"\n"+rootAdminPassword, "people", "change-password", "admin")

	// A test cannot mount a share, so the guide's directory counts as local. Another destination stands in for it.
	share := fmt.Sprintf("\n[[backup]]\nname = \"share\"\ndirectory = %q\nother_machine = true\n", otherFileSystem(t, dir))
	allowed := fmt.Sprintf("allowed_addresses = [%q]\n", w.nas)
	d := startDemo(t, filepath.Join(dir, "demo"), hsmtest.Ports(t, demo.PortCount))
	for i := range d.Nodes {
		if err := os.WriteFile(d.conf(i), []byte(allowed+readString(t, d.conf(i))+share), 0o600); err != nil {
			t.Fatal(err)
		}
		d.must(t, i, "", "reload")
	}

	w.node1 = &loneNode{t: t, socket: d.Nodes[0].Socket}
	w.term = openTerminal(t, dir)
	return w
}

func newRootMachine(t *testing.T) *loneNode {
	dir := t.TempDir()
	n := configured(t, dir, "root", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	n.start()
	return n
}

// otherFileSystem returns a temporary directory that is not on the file system of dir.
func otherFileSystem(t *testing.T, dir string) string {
	t.Helper()
	if memory := hsmtest.InMemory(t); !(backups.Directory{Path: memory}).SameDisk(dir) {
		return memory
	}

	disk, err := os.MkdirTemp("/var/tmp", "keyferry-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(disk) })
	return disk
}

// follow runs a block of the guide where its first line says. file is the name for a backup of the root.
func (w *workedDesign) follow(s printedStep, file string) {
	w.t.Helper()
	where, commands, _ := strings.Cut(s.commands, "\n")
	n := w.root
	switch where {
	case "# on the root":
	case "# on the root, after switching it on":
		w.switchRootOn()
	case "# on node1":
		n = w.node1
	default:
		w.t.Fatalf("this block does not say where it runs:\n%s", s.commands)
	}

	typed := rootSlotCode
	switch {
	case commands == "keyferry backup code\n": // its output has to be typed back
		w.recoveryCodes[n] = n.recoveryCode()
		return
	case strings.Contains(commands, "backup drill"):
		typed = w.recoveryCodes[n]
	}

	followStep(w.t, w.term, printedStep{commands: fmt.Sprintf(". demo/env; export KEYFERRY_SOCKET='%s'\n", n.socket)}, "")
	names := strings.NewReplacer("/media/stick", w.stick, "/mnt/nas/keyferry", w.nas, "root-backup.tar", file)
	followStep(w.t, w.term, printedStep{names.Replace(commands), names.Replace(s.result)}, typed)
}

func (w *workedDesign) switchRootOn() {
	w.t.Helper()
	w.root.daemon.kill()
	w.root.start()
	w.root.wait("the root is ready, with its slot closed", func() bool {
		s := answerOf[api.Status](w.root, "status")
		return s.Quorum && s.Slots.Total == 1 && s.Slots.Active == 0
	})
}

// checkRoot requires that the root is calm, and that its sheet names a file on the stick.
func (w *workedDesign) checkRoot(file string) {
	w.t.Helper()
	w.root.awaitNoAlerts()
	if c := answerOf[api.Status](w.root, "status").Ceremony; c == nil || c.IsOpen() {
		w.t.Errorf("the ceremony is not over: %+v", c)
	}

	sheet := readString(w.t, filepath.Join(w.stick, "root-sheet.txt"))
	if !strings.Contains(sheet, "Needed today: "+file) || strings.Contains(sheet, "WOULD NOT COME BACK") {
		w.t.Errorf("the sheet should name %s, and no loss:\n%s", file, sheet)
	}
}

// checkMinutes requires that the minutes on the stick are those of the last ceremony alone, and agree with its backup and the audit log.
func (w *workedDesign) checkMinutes(file string) {
	w.t.Helper()
	printed := readString(w.t, filepath.Join(w.stick, "root-minutes.txt"))
	digest := sha256.Sum256([]byte(readString(w.t, filepath.Join(w.stick, file))))
	head := answerOf[[]api.AuditEntry](w.root, "audit", "--action", "slot.deactivate")[0]
	for want, times := range map[string]int{"Bert Berg, witness": 3, "CRL signed": 1, "Key created": 0, hex.EncodeToString(digest[:]): 2, head.Hash: 1} {
		if strings.Count(printed, want) != times {
			w.t.Errorf("the minutes should have %q %d times:\n%s", want, times, printed)
		}
	}
}

// awaitNoAlerts also waits for the notes on work that is under way.
func (n *loneNode) awaitNoAlerts() {
	n.t.Helper()
	var alerts []situation.Problem
	if !await.Within(2*time.Minute, func() bool {
		alerts = answerOf[[]situation.Problem](n, "alerts")
		return len(alerts) == 0
	}) {
		n.t.Errorf("there are alerts: %+v", alerts)
	}
}

// restoreRoot follows "If the root is lost", up to the repetition of step 5.
func (w *workedDesign) restoreRoot() {
	w.t.Helper()
	w.root.daemon.kill()
	next := newRootMachine(w.t)
	w.recoveryCodes[next] = w.recoveryCodes[w.root]
	w.root = next

	code := filepath.Join(w.t.TempDir(), "code")
	if err := os.WriteFile(code, []byte(rootSlotCode), 0o600); err != nil {
		w.t.Fatal(err)
	}

	next.must(w.recoveryCodes[next]+rootAdminPassword, "cluster", "restore", w.stick, "--as", "admin", "--yes", "--code-file", "RootCA="+code)
	next.wait("the restore closes the slot", func() bool { return next.slot("RootCA").ClosedBy != "" })
	next.must("", "keys", "crl", "import", "RootCA", "root-2026", filepath.Join(w.stick, "root.crl"))
	next.must("", "backup", "checklist", "dismiss", "owner", "--reason", "copied")
	next.must(rootSlotCode, "slots", "activate", "RootCA")
	next.must("", "keys", "crl", "sign", "RootCA", "root-2026")
}
