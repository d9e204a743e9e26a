package inventory

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
)

// A key that a node of protocol 3 has made like that of another node counts as that one, also where its token has kept something else.
// A change by somebody else counts again.
func TestFollowedKeys(t *testing.T) {
	s, err := store.Open(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	since := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	var f *followedKeys
	startWith := func(record followed) {
		t.Helper()
		if err := s.Put(store.Followed, record.id(), record); err != nil {
			t.Fatal(err)
		}
		if f, err = readFollowedKeys(s); err != nil {
			t.Fatal(err)
		}
	}

	told := func(when, stored, want string, at time.Time) {
		t.Helper()
		if h := f.told("demo", model.Held{Fingerprint: "fp", Stored: stored}); h.Stored != want || !h.StoredSince.Equal(at) {
			t.Errorf("%s: %q since %v, want %q since %v", when, h.Stored, h.StoredSince, want, at)
		}
	}

	startWith(followed{Slot: "demo", Key: "fp", Like: "theirs", Since: since, Is: "kept"})
	told("as the token keeps it", "kept", "theirs", since)
	told("changed by another program", "other", "other", time.Time{})
	told("changed back", "kept", "kept", time.Time{})

	startWith(followed{Slot: "demo", Key: "fp", Like: "theirs", Since: since}) // the node stopped before it knew the result
	told("at the first look after a stop", "found", "theirs", since)
	told("at the second", "found", "theirs", since)
	told("changed after a stop", "other", "other", time.Time{})
}
