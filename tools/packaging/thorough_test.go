package main

import (
	"crypto/sha256"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// snapshot commits the files of this checkout, as they are now, to a new repository.
func snapshot(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	run(t, ".", "sh", "-c", `git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$0"`, dir)
	for _, args := range [][]string{{"init"}, {"add", "."}, {"commit", "-m", "snapshot"}} {
		git(t, dir, "2026-12-01T12:00:00Z", args...)
	}
	return dir
}

func TestReproducible(t *testing.T) {
	onlyThorough(t)
	source := snapshot(t)
	build := func(dir, umask, env string) [sha256.Size]byte {
		dir = filepath.Join(t.TempDir(), dir)
		run(t, ".", "sh", "-c", "umask "+umask+` && git clone -q "$0" "$1" && cd "$1" && `+env+" make deb", source, dir)
		debs, err := filepath.Glob(dir + "/dist/*.deb")
		if err != nil || len(debs) != 2 {
			t.Fatalf("make deb wrote %q", debs)
		}
		return sha256.Sum256([]byte(read(t, debs[0]) + read(t, debs[1])))
	}

	first := build("a", "002", "TZ=Pacific/Kiritimati")
	second := build("in another/place", "077", "TZ=America/Adak LC_ALL=C KEYFERRY_SOCKET=/elsewhere GOMAXPROCS=3")
	if first != second {
		t.Errorf("two builds differ: %x and %x", first, second)
	}
}

func TestDemoFromThePackage(t *testing.T) {
	onlyThorough(t)
	b := thePackage(t)
	path := filepath.Join(t.TempDir(), "keyferry")
	run(t, ".", "cp", b.root.path(program), path) // alone, so it is its own worker
	node := runDemo(t, path)
	keyferry := func(args ...string) (string, error) {
		out, err := exec.Command(b.root.path(program), append(args, "--socket", node.Socket)...).CombinedOutput()
		return string(out), err
	}

	out, err := keyferry("forecast", "--check", "--config", filepath.Join(filepath.Dir(node.Socket), "keyferry.toml"))
	if err == nil {
		t.Error("a node with a manual slot would be restarted")
	}
	contains(t, out, "Slot demo-ca stays closed")

	// An upgrade replaces the file of a daemon that keeps running. Its workers must not come from the new file.
	run(t, ".", "cp", "/bin/false", path+".new")
	must(t, os.Rename(path+".new", path))
	workers := func() []string { // the daemon has other children too, and a thread may end while they are listed
		const list = `for pid in $(cat /proc/$0/task/*/children 2>/dev/null); do if grep -qs hsm-worker /proc/$pid/cmdline; then echo $pid; fi; done`
		return strings.Fields(run(t, ".", "sh", "-c", list, strconv.Itoa(node.PID)))
	}

	before := workers()
	if len(before) == 0 {
		t.Fatal("the daemon has no worker")
	}
	for _, worker := range before {
		pid, err := strconv.Atoi(worker)
		must(t, err)
		must(t, syscall.Kill(pid, syscall.SIGKILL))
	}

	isNew := func(worker string) bool { return !slices.Contains(before, worker) }
	if !await.Within(2*time.Minute, func() bool {
		if !slices.ContainsFunc(workers(), isNew) {
			return false
		}
		out, err = keyferry("slots", "check-code", "demo-auto")
		return err == nil
	}) {
		t.Errorf("the daemon has no working module after its program was replaced: %s", out)
	}
}

func TestGoInstall(t *testing.T) {
	onlyThorough(t)
	const module = "github.com/keyferry/keyferry"
	source := snapshot(t)
	work := t.TempDir()

	// Keyferry comes from the local repository, and the other modules from what the build of the package has downloaded.
	thePackage(t)
	run(t, ".", "go", "mod", "download")
	run(t, work, "env", "GOBIN="+work, "GOMODCACHE="+work+"/modules", "GOFLAGS=-trimpath -modcacherw", "GOSUMDB=off", "GONOPROXY="+module,
		"GOPROXY=file://"+run(t, ".", "go", "env", "GOMODCACHE")+"/cache/download", "GIT_ALLOW_PROTOCOL=file",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+source+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+module,
		"go", "install", module+"/cmd/keyferry@latest")
	path := filepath.Join(work, "keyferry")
	if got, want := run(t, work, path, "--version"), "keyferry version "+run(t, source, "sh", "packaging/version"); got != want {
		t.Errorf("%q, but make would give %q", got, want)
	}

	must(t, os.RemoveAll(source))
	must(t, os.RemoveAll(work+"/modules"))
	runDemo(t, path)
}

type demoNode struct {
	Socket string `json:"socket"`
	PID    int    `json:"pid"`
}

// runDemo runs the demo outside the checkout until the test ends, and returns its first node once the example keys are on all three.
func runDemo(t *testing.T, program string) demoNode {
	t.Helper()
	hsmtest.SoftHSMLibrary(t)
	dir := tree(t.TempDir())
	log, err := os.Create(dir.path("log"))
	must(t, err)
	defer log.Close()

	cmd := exec.Command(program, "demo", "--story", "--ready", "ready.json", "--port-base", strconv.Itoa(hsmtest.Ports(t, 6)))
	cmd.Dir = string(dir)
	cmd.Stdout = log
	cmd.Stderr = log
	must(t, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Signal(os.Interrupt)
		if err := cmd.Wait(); err != nil {
			t.Errorf("the demo: %v", err)
		}
	})

	var ready struct {
		Nodes []struct {
			demoNode
			WebConf string `json:"webconf"`
		} `json:"nodes"`
		CAFile string `json:"ca_file"`
	}
	if !await.Within(5*time.Minute, func() bool {
		b, err := os.ReadFile(dir.path("ready.json"))
		return err == nil && json.Unmarshal(b, &ready) == nil
	}) {
		t.Fatalf("the demo is not ready:\n%s", read(t, log.Name()))
	}

	first := ready.Nodes[0]
	var status string
	if !await.Within(2*time.Minute, func() bool {
		status = run(t, "/", program, "status", "--socket", first.Socket)
		return strings.Contains(status, "5 of 5 complete") || strings.Contains(status, "6 of 6 complete") // with the PKCS#11 client's
	}) {
		t.Errorf("the example keys are not on every node:\n%s", status)
	}

	for path, want := range map[string]string{"/login": "password", "/guides/backups": "recovery code"} {
		page := run(t, "/", "curl", "--silent", "--show-error", "--fail", "--noproxy", "*", "--cacert", ready.CAFile, first.WebConf+path)
		contains(t, strings.ToLower(page), want)
	}
	return first.demoNode
}

// TestDpkg has the real dpkg install, upgrade, remove and purge the package in a chroot: an overlay of this machine's root, in
// a mount namespace of its own. No systemd runs there.
func TestDpkg(t *testing.T) {
	onlyThorough(t)
	b := thePackage(t)
	dir := t.TempDir()
	// The same files in a later version.
	run(t, dir, "sh", "-c", `cp -a "$0" next && sed -i 's/^Version: .*/Version: 999/' next/DEBIAN/control && dpkg-deb -Znone --root-owner-group -b next next.deb`,
		string(b.root))
	args := []string{"unshare", "--mount", "--net", "sh", "tools/packaging/testdata/dpkg.sh", t.TempDir(), b.deb, dir + "/next.deb"}
	if os.Getuid() != 0 {
		args = append([]string{"sudo"}, args...)
	}
	contains(t, run(t, ".", args[0], args[1:]...),
		"installed and not started", "restart it yourself", "The purge of Keyferry has kept", "Move a node to the package")
}
