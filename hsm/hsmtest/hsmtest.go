// Package hsmtest gives tests real PKCS#11 modules: SoftHSM with a token directory of its own, and NSS
// softoken with a database of its own. A module that is not installed skips the test, and fails it
// where the environment says CI=true.
package hsmtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker"
	"github.com/keyferry/keyferry/internal/softhsm"
	"github.com/keyferry/keyferry/internal/testenv"
)

// Main runs a package's tests. The package's test binary is also the program that its modules start
// as their worker, so each TestMain that uses modules calls this.
func Main(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "hsm-worker" {
		runtime.GOMAXPROCS(1) // tests run dozens of workers at once, and idle processors spin
		if err := worker.Main(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if RunForeign() {
		return
	}
	EndAtOnce()
	syscall.Umask(0o022) // Debian 13 lets a user's group write to new directories, where Keyferry puts no codes
	os.Exit(m.Run())
}

// EndAtOnce has the processes that a test starts end without the second for which the race detector lets each
// linger, in case that other goroutines find a race then. A worker that lingers keeps its module's lock file, and
// whoever closes a module waits for it; a command does nothing else for ten times as long as it works.
func EndAtOnce() {
	if os.Getenv("GORACE") == "" {
		os.Setenv("GORACE", "atexit_sleep_ms=0")
	}
}

// Missing skips a test for want of something, or fails it in CI.
func Missing(t testing.TB, what string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("%s is missing, and CI must not skip this test", what)
	}
	t.Skipf("%s is missing", what)
}

// basicTools come with Debian, or with SHORT_PKGS in the Makefile.
var basicTools = strings.Fields("bash cp grep sh sha256sum tar go gcc getfacl setfacl git jose jq openssl pkcs11-tool softhsm2-util")

// Tool finds a program. With -short, it skips the test unless make test installs that.
func Tool(t testing.TB, name string) string {
	t.Helper()
	if !slices.Contains(basicTools, name) {
		testenv.Extended(t)
	}
	path, err := exec.LookPath(name)
	if err != nil { // daemons are where only root's PATH leads
		path, err = exec.LookPath("/usr/sbin/" + name)
	}
	if err != nil {
		Missing(t, "the program "+name)
	}
	return path
}

// library finds the first of the given files.
func library(t testing.TB, what string, paths ...string) string {
	t.Helper()
	for _, p := range paths {
		if _, err := os.Stat(p); err == nil {
			return p
		}
	}
	Missing(t, what)
	return ""
}

// SoftHSMLibrary finds SoftHSM's module. KEYFERRY_SOFTHSM names another one than the system's.
func SoftHSMLibrary(t testing.TB) string {
	if path := os.Getenv("KEYFERRY_SOFTHSM"); path != "" {
		return library(t, path, path)
	}
	return library(t, "SoftHSM (Debian package softhsm2)", "/usr/lib/softhsm/libsofthsm2.so", "/usr/lib64/pkcs11/libsofthsm2.so")
}

// Spy is OpenSC's pkcs11-spy, which stands before a module and writes down each call.
func Spy(t testing.TB) string {
	return library(t, "pkcs11-spy (Debian package opensc)", "/usr/lib/x86_64-linux-gnu/pkcs11-spy.so", "/usr/lib/aarch64-linux-gnu/pkcs11-spy.so", "/usr/lib64/pkcs11/pkcs11-spy.so")
}

// SoftHSM makes an empty SoftHSM in dir and returns how to run it.
func SoftHSM(t testing.TB, dir string) hsm.Config {
	t.Helper()
	lib := SoftHSMLibrary(t)
	conf := filepath.Join(dir, "softhsm2.conf")
	if err := os.MkdirAll(filepath.Join(dir, "tokens"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(conf, []byte(softhsm.Settings(dir+"/tokens")), 0o600); err != nil {
		t.Fatal(err)
	}
	return hsm.Config{Name: "softhsm", Path: lib, Env: map[string]string{"SOFTHSM2_CONF": conf}, Lock: filepath.Join(dir, "lock")}
}

// NSS makes an empty NSS database in dir and returns how to run softoken on it.
func NSS(t testing.TB, dir string) hsm.Config {
	t.Helper()
	lib := library(t, "NSS softoken (Debian package libnss3)",
		"/usr/lib/x86_64-linux-gnu/libsoftokn3.so", "/usr/lib/x86_64-linux-gnu/nss/libsoftokn3.so",
		"/usr/lib/aarch64-linux-gnu/libsoftokn3.so", "/usr/lib64/libsoftokn3.so")
	return hsm.Config{Name: "nss", Path: lib, Lock: filepath.Join(dir, "lock"),
		Env:      map[string]string{"NSS_MAX_MP_PBE_ITERATION_COUNT": "10"}, // otherwise it hashes the PIN 10,000 times for each attribute
		InitArgs: "configdir='sql:" + dir + "' certPrefix='' keyPrefix='' secmod='secmod.db' flags="}
}

// Start starts a module and ends it with the test.
func Start(t testing.TB, cfg hsm.Config) *hsm.Module {
	m := hsm.Start(cfg)
	t.Cleanup(m.Close)
	return m
}

// Code is the code of tokens made by NewToken.
const Code = "correct horse"

// NewToken initializes a token and logs in to it.
func NewToken(t testing.TB, m *hsm.Module, label string) *hsm.Token {
	t.Helper()
	info, err := m.InitToken(t.Context(), label, []byte(OfficerCode), []byte(Code))
	if err != nil {
		t.Fatal(err)
	}
	tok := m.Token(info.Serial)
	if err := tok.Login(t.Context(), []byte(Code), false); err != nil {
		t.Fatal(err)
	}
	return tok
}

// OfficerCode is the SO PIN of the tokens that this package creates.
const OfficerCode = "officer-0123456789"
