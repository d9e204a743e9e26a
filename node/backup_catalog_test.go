package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// eager lets backups follow changes at once.
func eager(c *Config) { c.BackupQuiet = 20 * time.Millisecond }

// listedKey creates a key, waits until the cluster lists it, and returns its fingerprint.
func listedKey(t *testing.T, m *Member, slot, label string) string {
	t.Helper()
	fp := keyforms.Fingerprint(newKey(t, m, slot, ecKey(label)))
	nodetest.Eventually(t, label+" is listed", func() bool { return m.State().Keys[slot][m.Name()].List().Get(fp).Fingerprint != "" })
	return fp
}

func awaitBackedUp(t *testing.T, m *Member, slot, fp string, want catalog.Status) (k catalog.Key) {
	t.Helper()
	nodetest.Eventually(t, "the key is "+string(want), func() bool { k = catalog.OfKey(m.State(), slot, fp); return k.Status == want })
	return k
}

// startedWith starts a node again.
func startedWith(t *testing.T, m *Member, change ...func(*Config)) *Member {
	t.Helper()
	cfg := m.node.cfg
	m.node.Close()
	for _, f := range change {
		f(&cfg)
	}
	m, err := open(t, cfg).Member()
	if err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
	return m
}

// TestLastBackupOfAKey: without any configuration, a key is backed up as soon as its slot is open. That backup outlives later ones
// without the key, and a new destination. It stops counting when it is damaged.
func TestLastBackupOfAKey(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1, eager)[0]
	newSlot(t, []*Member{m}, "ca", model.Manual)
	newSlot(t, []*Member{m}, "auto", model.Generated)
	root := listedKey(t, m, "ca", "root")
	dir := filepath.Join(m.node.cfg.Dir, "backups")

	deactivate := func() {
		if err := m.Slots.Deactivate(t.Context(), console, "ca"); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "the slot is reported closed", func() bool { return m.State().Slots["ca"].Seats["node1"].State != model.Active })
	}

	deactivate()
	code := recoveryCode(t, m)
	nodetest.Eventually(t, "the first backup", func() bool { return catalog.Of(m.State()).Guards == catalog.Local })
	if k := catalog.OfKey(m.State(), "ca", root); k.Status != catalog.Missing || k.Cause != catalog.Closed {
		t.Fatalf("in a closed slot: %+v", k)
	}
	if err := m.Slots.Activate(t.Context(), console, "ca", []byte(manualCode)); err != nil {
		t.Fatal(err)
	}

	awaitBackedUp(t, m, "ca", root, catalog.Local)
	deactivate()
	var later []string
	for _, label := range []string{"a", "b", "c", "d", "e"} {
		later = append(later, awaitBackedUp(t, m, "auto", listedKey(t, m, "auto", label), catalog.Local).Backup.File)
	}
	last := awaitBackedUp(t, m, "ca", root, catalog.Local).Backup.File
	nodetest.Eventually(t, "backups that no key needs are deleted", func() bool { _, err := os.Stat(filepath.Join(dir, later[0])); return err != nil })

	// A drill of the newest one is incomplete, and says where the key is.
	job, err := drill(t, m, downloaded(t, m), code)
	if err != nil {
		t.Fatal(err)
	}
	result, _, err := m.Restores.Drilled(t.Context(), strings.TrimPrefix(job.Object, "drill/"))
	if d := m.State().Backup.Drills[0]; err != nil || d.Passed() || !d.Good() || !strings.Contains(result.Keys[0].Error, last) {
		t.Errorf("the drill is %+v with %+v, %v", d, result.Keys, err)
	}

	m = startedWith(t, m, withBackups(t.TempDir()))
	nodetest.Eventually(t, "a backup in the new destination", func() bool {
		runs := m.State().Backup.Runs["node1"]
		return len(runs) == 1 && runs[0].Target == "nas" && runs[0].Guards != ""
	})
	if k := catalog.OfKey(m.State(), "ca", root); k.Backup.File != last || k.Status != catalog.Local {
		t.Errorf("after a destination was added: %+v", k)
	}

	b, err := os.ReadFile(filepath.Join(dir, last))
	if err != nil {
		t.Fatal(err)
	}
	b[strings.LastIndex(string(b), "slot-01")+600] ^= 1
	if err := os.WriteFile(filepath.Join(dir, last), b, 0o600); err != nil {
		t.Fatal(err)
	}
	m = startedWith(t, m) // which surveys at once
	nodetest.Eventually(t, "the damaged backup does not count", func() bool { return catalog.OfKey(m.State(), "ca", root).Backup.File != last })
}

// TestBackupsOfAnOlderProgram: a backup without a record counts once the node has read it. Where its manifest does not tell which
// keys it has, a drill does.
func TestBackupsOfAnOlderProgram(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := newCluster(t, 1, withBackups(dir))[0]
	newSlot(t, []*Member{m}, "whole", model.Manual)
	newSlot(t, []*Member{m}, "mixed", model.Manual)
	fixed := ecKey("fixed")
	fixed.Extractable = false
	newKey(t, m, "mixed", fixed)
	whole := listedKey(t, m, "whole", "root")
	mixed := listedKey(t, m, "mixed", "issuing")
	code := recoveryCode(t, m)
	file := awaitBackedUp(t, m, "mixed", mixed, catalog.Local).Backup.File
	if err := m.host.Store.Drop(store.BackupFiles, "nas/"+file); err != nil {
		t.Fatal(err)
	}

	m = startedWith(t, m) // its slots are closed now
	awaitBackedUp(t, m, "mixed", mixed, catalog.Missing)
	if k := awaitBackedUp(t, m, "whole", whole, catalog.Local); k.Backup.File != file {
		t.Errorf("%+v", k)
	}

	b, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := drill(t, m, b, code); err != nil {
		t.Fatal(err)
	}
	awaitBackedUp(t, m, "mixed", mixed, catalog.Local)
}

// TestBackupAfterClockWasAhead: a backup that is dated in the future stops neither the schedule, nor is it taken for the newest.
func TestBackupAfterClockWasAhead(t *testing.T) {
	t.Parallel()
	var skew atomic.Int64
	m := newCluster(t, 1, func(c *Config) { c.Now = func() time.Time { return time.Now().Add(time.Duration(skew.Load())) } })[0]
	newSlot(t, []*Member{m}, "auto", model.Generated)
	fp := listedKey(t, m, "auto", "tls")
	skew.Store(int64(5 * 24 * time.Hour))
	recoveryCode(t, m)
	ahead := awaitBackedUp(t, m, "auto", fp, catalog.Local).Backup
	nodetest.Eventually(t, "the backup has ended", func() bool { return !m.Backups.Runs()[0].Good.IsZero() })
	skew.Store(0)
	listedKey(t, m, "auto", "later") // so that the node looks at the schedule now
	nodetest.Eventually(t, "a backup with the right date is the newest", func() bool {
		return catalog.OfKey(m.State(), "auto", fp).Backup.Created.Before(ahead.Created)
	})

	if slices.ContainsFunc(m.Backups.Runs(), func(r model.BackupRun) bool { return r.Error != "" }) {
		t.Errorf("%+v", m.Backups.Runs())
	}
}
