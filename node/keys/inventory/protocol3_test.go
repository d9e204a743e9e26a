package inventory

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/base/store"
)

// TestFollower: a key that was made like that of another node is told as that one, also where its token keeps something else of it, and
// after a restart. A change by somebody else counts again.
func TestFollower(t *testing.T) {
	s, err := store.Open(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	since := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	key := func(stored string) fsm.Held { return fsm.Held{Fingerprint: "fp", Stored: stored} }
	like := map[string]fsm.Held{"fp": {Stored: "theirs", StoredSince: since}}
	f, err := newFollower(s)
	if err != nil {
		t.Fatal(err)
	}

	told := func(when, stored, want string, at time.Time) {
		t.Helper()
		if h := f.Told("demo", key(stored)); h.Stored != want || !h.StoredSince.Equal(at) {
			t.Errorf("%s: %q since %v, want %q since %v", when, h.Stored, h.StoredSince, want, at)
		}
	}

	told("before", "mine", "mine", time.Time{})
	if err := f.Begin("demo", like); err != nil {
		t.Fatal(err)
	}

	told("half changed", "between", "theirs", since)
	if err := f.End("demo", map[string]fsm.Held{"fp": key("mine")}, map[string]fsm.Held{"fp": key("kept")}, nil); err != nil {
		t.Fatal(err)
	}

	told("as the token keeps it", "kept", "theirs", since)
	if f, err = newFollower(s); err != nil {
		t.Fatal(err)
	}

	told("after a restart", "kept", "theirs", since)
	told("changed by another program", "other", "other", time.Time{})
	told("changed back", "kept", "kept", time.Time{})

	if err := f.Begin("demo", like); err != nil {
		t.Fatal(err)
	}
	if f, err = newFollower(s); err != nil { // the node stops before it knows what came of it
		t.Fatal(err)
	}
	told("at the first look after a stop", "found", "theirs", since)
	told("at the second", "found", "theirs", since)
	told("changed after a stop", "other", "other", time.Time{})

	if err := f.Begin("demo", like); err != nil {
		t.Fatal(err)
	}
	if err := f.End("demo", map[string]fsm.Held{"fp": key("mine")}, map[string]fsm.Held{"fp": key("half")}, map[string]bool{"fp": true}); err != nil {
		t.Fatal(err)
	}
	told("when it failed", "half", "mine", time.Time{})
}
