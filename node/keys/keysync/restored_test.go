package keysync

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

// Packages that carried a key before it was destroyed must not delay its copies after a restore.
func TestEarlierPackagesDoNotDelayARestoredKey(t *testing.T) {
	for _, c := range []struct {
		name  string
		sent  time.Duration // after the restore
		tries int
	}{{"before the restore", -time.Minute, 0}, {"after the restore", time.Minute, 1}} {
		s := heldBy(map[string][]string{"node1": {"root 01 aa"}, "node3": {"root 01 aa"}})
		sent := s.Keys["ca"]["node1"].List().Get("aa").Since.Add(c.sent)
		s.Packages = map[string]model.Package{"p": {ID: "p", Slot: "ca", Source: "node1", Auto: true, Receivers: []string{"node2"},
			Keys: []string{"aa"}, Created: sent, Expires: sent.Add(time.Hour), Receipts: map[string]model.Receipt{"node2": {Time: sent, Present: 1}}}}
		ways := coverage.Ways(s, "ca", model.SyncPolicy{Mode: model.Automatic}, sent.Add(2*time.Minute))
		if len(ways) != 1 || ways[0].Tries != c.tries {
			t.Errorf("a package %s: want %d failed tries, got %+v", c.name, c.tries, ways)
		}
	}
}
