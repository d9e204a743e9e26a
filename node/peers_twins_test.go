package node

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/members/peers"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestTwoClustersNoticeEachOther: node1 is restored at its old address, and then the old node2 runs again.
func TestTwoClustersNoticeEachOther(t *testing.T) {
	t.Parallel()
	nas := t.TempDir()
	old := newCluster(t, 2, withBackups(nas))
	// surveyed stores a backup, which includes a survey, and returns the name of that file and what the survey has found.
	surveyed := func(m *Member) (string, []backups.ForeignBackup) {
		t.Helper()
		made, err := m.Backups.Run(t.Context(), console)
		if err != nil {
			t.Fatal(err)
		}
		return made.FileName(), m.Backups.ForeignBackups()["nas"]
	}

	file, code := saved(t, old[0])
	nodetest.CatchUp(t, old[0], old[1])
	later, _ := surveyed(old[1]) // the restore leaves it behind
	old[0].node.Close()
	old[1].node.Close()

	cfg := testConfig(t, t.TempDir(), "spare")
	cfg.PeerListen = old[0].node.cfg.PeerListen
	cfg.PeerAddress = cfg.PeerListen
	withBackups(nas)(&cfg)
	n := open(t, cfg)
	if _, err := n.Entrance().Backup().Take(bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	if err := n.Restore(t.Context(), console.Actor, []byte(code), anna); err != nil {
		t.Fatal(err)
	}

	restored := signingMember(t, n)
	copied, found := surveyed(restored)
	if len(found) > 0 {
		t.Errorf("%s was left behind, and the restored cluster has found %+v", later, found)
	}

	back, err := open(t, old[1].node.cfg).Member()
	if err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the restored node finds the old one", func() bool {
		return slices.Equal(restored.Peers.Twins(), []peers.Twin{{Node: "node2", Address: back.node.cfg.PeerAddress}})
	})
	nodetest.Eventually(t, "the old node finds the restored one", func() bool {
		return slices.Equal(back.Peers.Twins(), []peers.Twin{{Node: "spare", Address: cfg.PeerAddress, Member: "node1"}})
	})
	nodetest.Eventually(t, "the old node finds the backup of the restored one", func() bool {
		return slices.ContainsFunc(back.Backups.ForeignBackups()["nas"], func(b backups.ForeignBackup) bool { return b.Name == copied })
	})
	back.node.Close()

	// Under another name, the file is one that has come after the restore.
	arrived := filepath.Join(nas, "keyferry-arrived.tar")
	if err := os.Link(filepath.Join(nas, later), arrived); err != nil {
		t.Fatal(err)
	}
	if _, found := surveyed(restored); len(found) != 1 || found[0].Point.Node != "node2" {
		t.Errorf("after a file of the old cluster has come: %+v", found)
	}

	if err := os.Remove(arrived); err != nil {
		t.Fatal(err)
	}
	if _, found := surveyed(restored); len(found) > 0 {
		t.Errorf("after the file was moved away: %+v", found)
	}
	nodetest.Eventually(t, "the old node is gone", func() bool { return len(restored.Peers.Twins()) == 0 })
}
