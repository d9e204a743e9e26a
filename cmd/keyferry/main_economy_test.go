package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// economyVariable names a directory that the daemons of one test run share. Without it, they run with production settings.
const economyVariable = "KEYFERRY_TEST_ECONOMY"

// runEconomically runs the tests with that directory.
func runEconomically(m *testing.M) int {
	dir, err := os.MkdirTemp("", "economy")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	os.Setenv(economyVariable, dir)
	return m.Run()
}

// softHSMs are the libraries of SoftHSM, and those that these tests put only before it.
var softHSMs = []string{"libsofthsm2.so", "pkcs11-spy.so"}

// economize saves a daemon two jobs that would take a quarter of these tests' processor time, as the tests of node and webconf do:
// expensive password hashes, and a self-test of SoftHSM that another daemon has done.
// It also keeps the daemon from the real TPM.
func economize(c *node.Config) {
	if c.Seal.TPM == nodekey.MachineTPM {
		c.Seal.TPM = ""
	}

	dir := os.Getenv(economyVariable)
	if dir == "" {
		return
	}

	c.WeakHashes = true
	c.SelfTest = func(library string, test func() ([]hsm.Ability, error)) (found []hsm.Ability, err error) {
		if !slices.Contains(softHSMs, filepath.Base(library)) {
			return test()
		}
		if lock, err := os.Open(dir); err == nil { // otherwise the first daemons all test at once
			defer lock.Close()
			syscall.Flock(int(lock.Fd()), syscall.LOCK_EX)
		}

		path := filepath.Join(dir, "selftest.json")
		if known, err := os.ReadFile(path); err == nil {
			err = json.Unmarshal(known, &found)
			return found, err
		}

		if found, err = test(); err == nil {
			if encoded, err := json.Marshal(found); err == nil {
				_ = files.Write(path, encoded, 0o600) // otherwise the next daemon tests again
			}
		}
		return found, err
	}
}
