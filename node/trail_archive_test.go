package node

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestAuditLogOutlivesTheState: entries that have left the state are exported, survive the loss of the cluster, and reach a new node.
//
//make:soak
func TestAuditLogOutlivesTheState(t *testing.T) {
	if os.Getenv("KEYFERRY_SOAK") == "" {
		t.Skip("make soak-faults runs this: it writes more than 100,000 entries. Package audit tests the same with small files")
	}

	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	exportsAll := func(m *Member) {
		t.Helper()
		var b bytes.Buffer
		must(m.Trail.Export(t.Context(), console, &b, time.Time{}, time.Time{}))
		if v, err := audit.Verify(&b, m.Identity.Owner()); err != nil || !v.Intact() || v.First != 1 || v.Entries < 100_000 {
			t.Fatalf("the export of %s: %+v, %v", m.Name(), v, err)
		}
	}

	nas := t.TempDir()
	lost := newCluster(t, 1, withBackups(nas))[0]
	threePeople(t, lost)

	var writers sync.WaitGroup
	for range 256 {
		writers.Go(func() {
			note := &commands.RecordNote{Actor: console.Actor, Act: model.NoteLogin, Object: "account/anna", Result: model.Done}
			for lost.State().Audit[0].Seq == 1 {
				if _, err := lost.Cluster.Apply(t.Context(), note, lost.self()); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}

	writers.Wait()
	carl := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"}) // who would not see isolated slots
	if err := lost.Trail.Export(t.Context(), carl, new(bytes.Buffer), time.Time{}, time.Time{}); err == nil {
		t.Error("a crypto officer can export")
	}

	must(lost.Trail.Export(t.Context(), console, new(bytes.Buffer), time.Now().Add(time.Hour), time.Time{})) // it waits for the files
	file, typed := lastBackup(t, lost)
	_, err := lost.Backups.Run(t.Context(), console)
	must(err)
	if copies := lost.Trail.Status().Archive.Copies; len(copies) != 1 || copies[0] != (audit.ArchiveCopies{Destination: "nas", Files: 10}) {
		t.Fatalf("copies: %+v", copies)
	}
	lost.node.Close()

	n := open(t, testConfig(t, t.TempDir(), "node7"))
	_, err = n.Entrance().Backup().Take(bytes.NewReader(file))
	must(err)
	must(n.Restore(t.Context(), console.Actor, []byte(typed), anna))
	m, err := n.Member()
	must(err)
	nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
	err = m.Trail.Export(t.Context(), console, new(bytes.Buffer), time.Time{}, time.Time{})
	if !acts.IsRefusal(err) || !strings.Contains(err.Error(), "entries 1 to 10000 are missing") {
		t.Fatalf("an export with a gap: %v", err)
	}

	copies, _ := filepath.Glob(filepath.Join(nas, "*-audit-000000000001-*"))
	sealed, err := os.ReadFile(copies[0])
	must(err)
	code, err := backup.ParseCode([]byte(typed))
	must(err)
	content, err := backup.OpenAudit(sealed, code)
	must(err)
	_, err = m.Archive.Import(t.Context(), console, bytes.NewReader(content))
	must(err)

	late := open(t, testConfig(t, t.TempDir(), "node8"))
	inv, err := m.Invite(t.Context(), console, "node8", time.Hour)
	must(err)
	_, err = late.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code)
	must(err)
	joined, err := late.Member()
	must(err)
	nodetest.Eventually(t, "it has joined", func() bool {
		return joined.State().Nodes["node8"].Status == model.Connected && joined.Peers.Answers("node7")
	})
	exportsAll(joined)
}
