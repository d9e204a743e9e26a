package restoreflow

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

func TestFilesThatAreRefused(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	stranger := *lost
	stranger.Cluster.ID = "another"
	whole := archive{state: lost}.write(t)

	for name, content := range map[string][]byte{
		"no backup":          []byte("minutes of the key ceremony"),
		"cut off":            whole[:len(whole)/2],
		"of another cluster": archive{state: &stranger}.write(t),
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t, restored(lost))
			if _, err := m.Add(console, "", bytes.NewReader(content)); !acts.IsRefusal(err) {
				t.Errorf("got %v, want a refusal", err)
			}
			if kept := m.view(console).Files; len(kept) > 0 {
				t.Errorf("the node has kept %v", kept)
			}
		})
	}
}

func TestCopyOfAFileIsListedOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	content := archive{state: lostCluster(rootKey)}.write(t)
	padded := append(bytes.Clone(content), make([]byte, 512)...) // as tar programs leave it

	m.addBytes(content)
	m.addBytes(padded)
	if got := m.view(console).Files; len(got) != 1 {
		t.Errorf("got %v, want one file", got)
	}
}

func TestFileOfAnotherSignerHidesNoFileWithItsID(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	a := archive{state: lostCluster(rootKey), id: strings.Repeat("a", 32)}
	m.add(a)
	a.signer = newSigner("node1")
	m.add(a)

	if got := m.view(console).Files; len(got) != 2 {
		t.Errorf("got %v, want both files", got)
	}
}

func TestOnlyEncryptedBackupsOutlastARestart(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.add(archive{state: lostCluster(rootKey)})
	m.unlockedPlan()

	err := filepath.WalkDir(m.node.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && filepath.Ext(path) != ".backup" {
			t.Errorf("the flow has stored %s", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	m.start(m.node.Dir)
	if v := m.view(console); len(v.Files) != 1 || v.Unlocked || v.Plan != nil {
		t.Errorf("after a restart: got %+v, want the file without a code or a plan", v)
	}
}

func TestFilesCanBeDiscardedOnlyBeforeTheRestore(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)

	empty := newMachine(t)
	empty.add(archive{state: lost})
	empty.unlock(recoveryCode)
	if err := empty.Discard(); err != nil {
		t.Fatal(err)
	}
	if v := empty.view(console); len(v.Files) > 0 || v.Unlocked {
		t.Errorf("before the restore: %+v is left", v)
	}

	member := newMember(t, restored(lost))
	member.add(archive{state: lost})
	if err := member.Discard(); err == nil || len(member.view(console).Files) != 1 {
		t.Errorf("after the restore: got %v, want a refusal that keeps the file", err)
	}
}

func TestFinishedRestoreDeletesTheFiles(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	m := newMember(t, restored(lost))
	m.add(archive{state: lost})
	m.unlock(recoveryCode)
	m.replica.state.Backup.After.Finished = longAgo

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	m.Run(ctx)

	if _, err := os.Stat(m.files.dir()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory of the files: got %v, want it deleted", err)
	}
	if m.hasCode(digestOf(recoveryCode)) {
		t.Error("the recovery code is still in memory")
	}
	if _, err := m.View(t.Context(), console); !errors.Is(err, model.NotFound) {
		t.Errorf("got %v, want that no restore is open", err)
	}
}
