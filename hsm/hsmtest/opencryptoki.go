package hsmtest

import (
	"bufio"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

//go:embed testdata/opencryptoki.sh
var openCryptokiScript string

// OpenCryptokiCode is the code of tokens created by OpenCryptoki, which accepts at most eight bytes.
const OpenCryptokiCode = "01234567"

// OpenCryptoki runs an openCryptoki of its own, with one soft token, and returns how to run the module. It needs
// `make test-devices`.
func OpenCryptoki(t testing.TB, label string) hsm.Config {
	t.Helper()
	path := findNewer(t, "openCryptoki 3.27 or later", "usr/lib/*/opencryptoki/libopencryptoki.so.0")
	enter := startSlotDaemon(t)
	const first, officer, before = "87654321", "76543210", "12345678" // every new token has the first one
	for _, args := range [][]string{
		{"-I", "-S", first},
		{"-P", "-S", first, "-n", officer},
		{"-u", "-S", officer, "-n", before},
		{"-p", "-U", before, "-n", OpenCryptokiCode},
	} {
		cmd := exec.Command(enter[0], slices.Concat(enter[1:], []string{"/usr/sbin/pkcsconf", "-c", "0"}, args)...)
		cmd.Stdin = strings.NewReader(label + "\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("pkcsconf %s: %v\n%s", args[0], err, out)
		}
	}

	return hsm.Config{Name: "opencryptoki", Path: path, Env: loaderEnv(enter), Lock: filepath.Join(t.TempDir(), "lock")}
}

// startSlotDaemon runs pkcsslotd in namespaces of its own, and returns the command that runs a program there.
func startSlotDaemon(t testing.TB) []string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	root := t.TempDir()
	cmd := exec.Command(Tool(t, "unshare"), "--map-root-user", "--mount", "--ipc",
		"sh", "-c", openCryptokiScript, "opencryptoki.sh", root, os.Getenv(devicesVariable), filepath.Dir(self))
	var said strings.Builder
	cmd.Stderr = &said
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}

	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	end := func() error { in.Close(); return cmd.Wait() }
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		err := end()
		t.Fatalf("pkcsslotd does not start (it needs user namespaces): %v\n%s", err, &said)
	}
	t.Cleanup(func() { end() })
	pid := cmd.Process.Pid
	return []string{Tool(t, "nsenter"), fmt.Sprint("--target=", pid), "--user", "--mount", "--ipc", "--preserve-credentials",
		fmt.Sprintf("--root=/proc/%d/cwd", pid), "--wd"}
}
