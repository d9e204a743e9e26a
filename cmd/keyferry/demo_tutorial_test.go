package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/tools/guiderun"
)

// TestTutorial follows the tutorial and then the README's example on "make demo". It also requires that the demo starts healthy and
// with a short navigation, and that a restart keeps its secrets and cards and does not bring a destroyed example back.
func TestTutorial(t *testing.T) {
	t.Parallel()
	testenv.Large(t)
	hsmtest.SoftHSMLibrary(t)
	nginxProgram(t)
	hsmtest.Tool(t, "curl")
	if found, _ := filepath.Glob(pkcs11Engine); len(found) == 0 {
		hsmtest.Missing(t, "OpenSSL's PKCS#11 engine (Debian package libengine-pkcs11-openssl)")
	}

	base := hsmtest.Ports(t, demo.PortCount+1)
	source := t.TempDir()
	dir := filepath.Join(source, "demo")
	module := filepath.Join(source, "keyferry-pkcs11.so")
	if out, err := exec.CommandContext(t.Context(), "../../pkcs11/build", module).CombinedOutput(); err != nil {
		t.Fatalf("building the module: %v\n%s", err, out)
	}
	t.Cleanup(func() { stopNginx(t, filepath.Join(dir, "web")) })
	term := openTerminal(t, source)

	var d *testDemo
	for _, s := range printedSteps(t, "../../docs/tutorial.md") {
		s.commands = strings.ReplaceAll(s.commands, ":8450", fmt.Sprint(":", base+demo.PortCount))
		switch packages, installs := strings.CutPrefix(s.commands, "sudo apt install "); {
		case installs:
			requireTestedPackages(t, strings.Fields(packages))
		case s.commands == "make demo\n" && d == nil:
			d = startDemo(t, dir, base, "--story", "--cards", "--client-module", module)
			requireHealthy(t, d)
			t.Run("description", func(t *testing.T) { describeDemo(t, d) })
			t.Run("navigation", func(t *testing.T) { checkNavigation(t, d) })
		case s.commands == "make demo\n":
			_, err := d.keyferry(0, "", "keys", "destroy", demo.GeneratedSlot, demo.SigningLabel, "--confirm", demo.SigningLabel)
			if err == nil || !strings.Contains(err.Error(), "not destroyed on node3 yet") { // the tutorial has killed it
				t.Fatalf("destroying a key while node3 is away: %v", err)
			}

			d.stop(t)
			before := d.RecoveryCode
			if d = startDemo(t, dir, base, "--story", "--client-module", module); d.RecoveryCode != before {
				t.Fatal("the second start has created another recovery code")
			}
		default:
			followStep(t, term, s, d.RecoveryCode+"\n")
		}
	}

	await.Until(t, time.Minute, "the destroyed example is on no node", func() bool {
		return !strings.Contains(d.must(t, 0, "", "keys", "list"), demo.SigningLabel)
	})
	useDemoCards(t, d) // they stay without the flag

	readme := printedSteps(t, "../../README.md")
	example := slices.IndexFunc(readme, func(s printedStep) bool { return s.result != "" })
	if example < 0 {
		t.Fatal("README.md has no example with a result")
	}
	followStep(t, term, readme[example], "")
	if _, err := d.keyferry(2, "", "status"); err == nil {
		t.Error("the README's example has not killed node3")
	}
}

// A printedStep is a code block of a page, and the block with its result if one follows.
type printedStep struct{ commands, result string }

func printedSteps(t *testing.T, path string) []printedStep {
	t.Helper()
	page, err := guiderun.ReadPage(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range page.Others {
		t.Fatalf("%s:%d: this block is neither commands (sh) nor their result (text)", path, b.Line)
	}

	var steps []printedStep
	for _, l := range page.Listings {
		steps = append(steps, printedStep{l.Text, l.Shown()})
	}
	return steps
}

func openTerminal(t *testing.T, dir string) *guiderun.Terminal {
	t.Helper()
	shell := exec.Command(hsmtest.Tool(t, "bash"))
	shell.Dir = dir
	return guiderun.OpenTerminal(t, shell)
}

// onlyLooks matches a step that changes nothing.
var onlyLooks = regexp.MustCompile(`^(keyferry (status|keys list)|curl ).*\n$`)

// followStep requires that a step succeeds, unless its result is an error of curl, and that it prints its result. A step that only looks is
// repeated, because a reader gets to it later than the test.
func followStep(t *testing.T, term *guiderun.Terminal, s printedStep, typed string) {
	t.Helper()
	var r guiderun.Result
	try := func() bool {
		r = term.Script(s.commands, typed)
		return r.Failed == strings.HasPrefix(s.result, "curl: ") && guiderun.Shows(s.result, r.Output)
	}
	if !try() && !(onlyLooks.MatchString(s.commands) && await.Within(time.Minute, try)) {
		t.Fatalf("these commands:\n%s\nshould succeed and print:\n%s\nThey print:\n%s", s.commands, s.result, r.Output)
	}
}

// requireTestedPackages requires that "make test-all" installs the packages, so that their names are right.
func requireTestedPackages(t *testing.T, packages []string) {
	t.Helper()
	makefile, err := os.ReadFile("../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	lists := regexp.MustCompile(`(?m)^\w+_PKGS :=.*$`).FindAllString(string(makefile), -1)
	installed := strings.Fields("make " + strings.Join(lists, " "))
	for _, name := range packages {
		if !slices.Contains(installed, name) {
			t.Errorf("the tutorial installs %s, but the Makefile does not", name)
		}
	}
}

// stopNginx stops the tutorial's nginx, if a failed step has left it running.
func stopNginx(t *testing.T, dir string) {
	if !t.Failed() {
		return
	}
	log, _ := os.ReadFile(filepath.Join(dir, "error.log"))
	t.Logf("nginx said:\n%s", log)
	text, _ := os.ReadFile(filepath.Join(dir, "nginx.pid"))
	if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
		syscall.Kill(pid, syscall.SIGTERM)
	}
}

// requireHealthy ends the test unless each node has no alert, and knows of six keys that are on all nodes, backed up and drilled.
func requireHealthy(t *testing.T, d *testDemo) {
	t.Helper()
	for _, n := range d.Nodes {
		client := api.NewSocketClient(n.Socket)
		var status api.Status
		var err error
		if !await.Within(30*time.Second, func() bool {
			status, err = api.GetStatus.Call(t.Context(), client, api.None{})
			return err == nil && len(status.Problems) == 0
		}) {
			t.Fatalf("%s has alerts: %+v, %v", n.Name, status.Problems, err)
		}

		if k := status.Keys; k.Keys != 6 || k.Everywhere != 6 {
			t.Fatalf("the keys on %s: %+v", n.Name, k)
		}

		backups, err := api.GetBackupStatus.Call(t.Context(), client, api.None{})
		if drill := backups.Drilled(); err != nil || !backups.Coverage.Elsewhere || drill == nil || drill.Proved != 6 {
			t.Fatalf("the backups on %s: %+v, %v", n.Name, backups, err)
		}
	}
}
