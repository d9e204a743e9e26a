package testenv

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Seed returns the seed of a test and logs it. It is fixed, so that a failure is caused by the change under test. Long runs
// (KEYFERRY_SOAK, KEYFERRY_HISTORIES) get a random one. KEYFERRY_SEED overrides both.
func Seed(t testing.TB) uint64 {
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
	if os.Getenv("KEYFERRY_SOAK") != "" || os.Getenv("KEYFERRY_HISTORIES") != "" {
		return rand.Uint64(), nil
	}
	return 1, nil
}
