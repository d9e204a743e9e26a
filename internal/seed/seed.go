// Package seed chooses where the random choices of a test start.
package seed

import (
	"hash/fnv"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"testing"
)

// For returns the seed of a test and logs it. All runs of one commit get the same seed, so that a failure can be repeated, and
// each commit gets another. KEYFERRY_SEED overrides it. Long runs (KEYFERRY_SOAK) get a random one.
func For(t testing.TB) uint64 {
	t.Helper()
	seed, err := choose()
	if err != nil {
		t.Fatalf("KEYFERRY_SEED must be a number that an earlier run has logged: %v", err)
	}
	t.Logf("KEYFERRY_SEED=%d", seed)
	return seed
}

func choose() (uint64, error) {
	if given := os.Getenv("KEYFERRY_SEED"); given != "" {
		return strconv.ParseUint(given, 10, 64)
	}
	if os.Getenv("KEYFERRY_SOAK") != "" {
		return rand.Uint64(), nil
	}
	commit, _ := exec.Command("git", "rev-parse", "HEAD").Output() // empty outside a repository, which is a fixed seed too
	sum := fnv.New64a()
	sum.Write(commit)
	return sum.Sum64(), nil
}
