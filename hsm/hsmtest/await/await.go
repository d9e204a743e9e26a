// Package await lets tests poll for conditions that have no event to wait on.
package await

import (
	"testing"
	"time"
)

// Within polls ok, and reports whether it became true in time. Some checks are expensive, so the pauses grow to a tenth of the wait.
func Within(limit time.Duration, ok func() bool) bool {
	for began := time.Now(); !ok(); {
		waited := time.Since(began)
		if waited > limit {
			return false
		}
		time.Sleep(min(max(waited/10, 5*time.Millisecond), 100*time.Millisecond))
	}
	return true
}

// Until is like Within, but fails the test at the limit.
func Until(t testing.TB, limit time.Duration, what string, ok func() bool) {
	t.Helper()
	if !Within(limit, ok) {
		t.Fatalf("not in %v: %s", limit, what)
	}
}
