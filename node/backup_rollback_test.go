package node

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestBackupRevealsRollback: only an intact later backup begins the checklist, and it does so once.
func TestBackupRevealsRollback(t *testing.T) {
	t.Parallel()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}

	nas := t.TempDir()
	snapshot := t.TempDir()
	m := newCluster(t, 1, eager)[0]
	code := recoveryCode(t, m)
	m = startedWith(t, m, func(c *Config) { copyData(t, snapshot, c.Dir) })
	_, err := m.Cluster.Apply(t.Context(), &commands.SetBackupPlan{Every: 12}, console)
	must(err)
	later, file, err := m.Backups.Download(t.Context(), console)
	must(err)
	defer file.Close()

	content, err := io.ReadAll(file)
	must(err)
	m = startedWith(t, m, withBackups(nas), func(c *Config) { copyData(t, c.Dir, snapshot) })
	nodetest.Eventually(t, "the node has read its log", func() bool { return m.CatchUp(t.Context()) })

	later.Node = "copied" // so that no new backup gets its name
	path := filepath.Join(nas, later.FileName())
	must(os.WriteFile(path, content[:len(content)-2048], 0o600), m.Backups.CheckRollback(t.Context()))
	if l, err := m.Restores.Checklist(); err == nil {
		t.Fatalf("a damaged file has begun a checklist: %+v", l)
	}

	must(os.WriteFile(path, content, 0o600), m.Backups.CheckRollback(t.Context()))
	if l, err := m.Restores.Checklist(); err != nil || l.Open != 3 || !catalog.Of(m.State()).Unproved {
		t.Fatalf("the checklist: %+v, %v", l, err)
	}

	for _, item := range []string{model.ItemChanges, model.ItemPeople} {
		must(m.Restores.Dismiss(t.Context(), console, checklist.Dismissal{Item: item, Reason: "checked"}))
	}

	must(m.Backups.ConfirmCode(t.Context(), console, []byte(code)), m.Backups.CheckRollback(t.Context()))
	if l, err := m.Restores.Checklist(); err != nil || l.Open != 0 || catalog.Of(m.State()).Unproved {
		t.Fatalf("after the decision: %+v, %v", l, err)
	}
}

// copyData replaces a directory with a copy of another, with its permissions.
func copyData(t *testing.T, to, from string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(to), exec.Command("cp", "-a", from, to).Run()); err != nil {
		t.Fatal(err)
	}
}
