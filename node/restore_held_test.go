package node

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestSealingWaitsForTheRestore: a key that two tokens have stays extractable until the checklist is finished.
func TestSealingWaitsForTheRestore(t *testing.T) {
	t.Parallel()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	old := newCluster(t, 1)
	newSlot(t, old, "ca", model.Generated)
	travellers(t, old[0], "ca", model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true})
	file, code := saved(t, old[0])
	old[0].node.Close()

	first := open(t, testConfig(t, t.TempDir(), "node7"))
	second := open(t, testConfig(t, t.TempDir(), "node8"))
	must(first.Entrance().Backup().Take(bytes.NewReader(file)))
	must(nil, first.Restore(t.Context(), console.Actor, []byte(code), anna))
	m := first.member
	nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
	inv, err := m.Invite(t.Context(), console, "node8", time.Hour)
	must(inv, err)
	must(second.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code))
	members := []*Member{m, second.member}
	newSlot(t, members, "ca", model.Generated)
	fp := listedKey(t, m, "ca", "root")
	travelled(t, members, "ca", 1)
	nodetest.Settle(t, members...)
	if why := keysync.SealWaits(m.State(), "ca", fp); !strings.Contains(why, "checklist") {
		t.Fatalf("the key does not wait for the checklist: %q", why)
	}

	for _, item := range []string{model.ItemBackup, model.ItemAccounts, model.ItemAccess, model.ItemOwner} {
		must(m.Cluster.Apply(t.Context(), &commands.DismissItem{Item: item, Reason: "not needed"}, console))
	}
	nodetest.Eventually(t, "the key is sealed", func() bool { return keysync.SealWaits(m.State(), "ca", fp) == "" })
}
