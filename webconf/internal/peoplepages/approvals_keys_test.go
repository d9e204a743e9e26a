package peoplepages

import (
	"testing"

	"github.com/keyferry/keyferry/node/keys/keysync"
)

func TestReleaseEndsWhereOneCanGoOn(t *testing.T) {
	for _, c := range []struct {
		back   string
		waited int
		want   string
	}{
		{"/slots/ca/key/1/certificate", 2, "/slots/ca/key/1/certificate"},
		{"//elsewhere.example", 1, "/"},
		{"", 2, "/approvals"},
		{"", 1, "/slots/root"},
	} {
		before := []keysync.Waiting{{Slot: "root", Releases: make([]keysync.WaitingKey, c.waited)}}
		if got := afterRelease(c.back, before, keysync.Decided{Slot: "root", Keys: 1}); got != c.want {
			t.Errorf("from %q, with %d waiting: %s, want %s", c.back, c.waited, got, c.want)
		}
	}
}
