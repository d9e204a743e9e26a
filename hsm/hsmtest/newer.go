package hsmtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// Some tests need modules that are newer than those of Debian 12 and 13. `make test-devices` unpacks them into a directory.
// They need the C library that is there too, so a process that loads one runs under another loader.

const (
	devicesVariable = "KEYFERRY_DEVICES" // names that directory
	underVariable   = "HSMTEST_UNDER"    // the command that a process must run under, one argument on each line
)

// A test binary that is started with a module's environment, as its worker or as a Foreign, starts again under that command.
// It keeps its process ID and its open files.
func init() {
	under := os.Getenv(underVariable)
	if under == "" {
		return
	}
	os.Unsetenv(underVariable)
	self, err := os.Executable()
	if err == nil {
		args := slices.Concat(strings.Split(under, "\n"), []string{self}, os.Args[1:])
		err = syscall.Exec(args[0], args, os.Environ())
	}
	fmt.Fprintf(os.Stderr, "starting under %q: %v\n", under, err)
	os.Exit(1)
}

// HasNewer reports whether the tests run with the newer modules of `make test-devices`.
func HasNewer() bool { return os.Getenv(devicesVariable) != "" }

// NeedNewer skips a test that needs something from `make test-devices`, unless it runs there.
func NeedNewer(t testing.TB, what string) {
	t.Helper()
	if !HasNewer() {
		t.Skipf("needs %s: run make test-devices", what)
	}
}

func findNewer(t testing.TB, what, pattern string) string {
	t.Helper()
	NeedNewer(t, what)
	root := os.Getenv(devicesVariable)
	found, _ := filepath.Glob(filepath.Join(root, pattern))
	if len(found) == 0 {
		t.Fatalf("%s is not in %s: remove that directory, and run make test-devices again", what, root)
	}
	return found[0]
}

// loader returns the command that runs a program with the newer libraries.
func loader(t testing.TB) []string {
	t.Helper()
	path := findNewer(t, "a current C library", "usr/lib/*-linux-gnu/ld-linux-*.so.?")
	return []string{path, "--library-path", filepath.Dir(path)}
}

// loaderEnv returns the environment of a module whose processes must run under a command.
func loaderEnv(command []string) map[string]string {
	return map[string]string{underVariable: strings.Join(command, "\n")}
}

// NewerNSS is [NSS] in a version that has ML-DSA and ML-KEM.
func NewerNSS(t testing.TB, dir string) hsm.Config {
	t.Helper()
	path := findNewer(t, "an NSS with ML-DSA", "usr/lib/*/libsoftokn3.so")
	cfg := NSS(t, dir)
	cfg.Path = path
	cfg.Env = loaderEnv(loader(t))
	return cfg
}

// NewerYKCS11 returns how to run the current version of the YubiKey's module. It uses this machine's PC/SC library. The
// caller adds the socket of its own pcscd to Env.
func NewerYKCS11(t testing.TB, dir string) hsm.Config {
	t.Helper()
	path := findNewer(t, "a current ykcs11", "usr/lib/*/libykcs11.so")
	return hsm.Config{Name: "yubikey", Path: path, Env: loaderEnv(loader(t)), Lock: filepath.Join(dir, "lock")}
}

// NewerCommand prepares a program of the newer packages: "openssl", which has ML-DSA, or "yubico-piv-tool".
func NewerCommand(t testing.TB, name string, args ...string) *exec.Cmd {
	t.Helper()
	path := findNewer(t, "a current "+name, "usr/bin/"+name)
	command := slices.Concat(loader(t), []string{path}, args)
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "OPENSSL_CONF="+findNewer(t, "the configuration of OpenSSL", "etc/ssl/openssl.cnf"))
	return cmd
}
