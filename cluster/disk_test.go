package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A disk that takes nothing keeps a node from voting, and does not end its process.
func TestTermOnFullDisk(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		full.Store(true)
		c, err := Open(Config{Dir: dir, Write: func(_ string, write func() error) error {
			if full.Load() {
				return syscall.ENOSPC
			}
			return write()
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		key, ended := []byte("CurrentTerm"), make(chan struct{})
		store := termStore{c.store, c.log, ended}
		var stored, gaveUp atomic.Bool
		go func() { store.SetUint64(key, 7); stored.Store(true) }()
		time.Sleep(time.Minute)
		if stored.Load() {
			t.Error("a term that is not written counts as written")
		}
		full.Store(false)
		time.Sleep(2 * diskPause)
		if term, err := store.GetUint64(key); !stored.Load() || term != 7 || err != nil {
			t.Errorf("with room again: %v, term %d, %v", stored.Load(), term, err)
		}
		full.Store(true)
		if err := store.SetUint64(key, 7); err != nil { // as at each start
			t.Errorf("the same term: %v", err)
		}
		go func() {
			defer func() { gaveUp.Store(true) }()
			store.SetUint64(key, 8)
			t.Error("Raft goes on with a term that is not written")
		}()
		time.Sleep(time.Minute)
		close(ended)
		synctest.Wait()
		if !gaveUp.Load() {
			t.Error("a node that ends waits for its disk")
		}
	})
}

// What is left of a snapshot that was cut off goes at the next start.
func TestHalfSnapshots(t *testing.T) {
	dir := t.TempDir()
	half := filepath.Join(dir, "snapshots", "2-33-1797499319084.tmp")
	if err := os.MkdirAll(half, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(half, "state.bin"), make([]byte, 1000), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Open(Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := os.Stat(half); !os.IsNotExist(err) {
		t.Errorf("it is there still: %v", err)
	}
}

func TestSnapshotThatCannotBegin(t *testing.T) {
	dir := t.TempDir()
	c, err := Open(Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	snapshots := filepath.Join(dir, "snapshots")
	err = errors.Join(os.Remove(snapshots), os.WriteFile(snapshots, nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}

	_, err = c.snaps.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil)
	if err == nil || c.SnapshotError() == nil {
		t.Errorf("with a file in place of the directory: %v, and the node reports %v", err, c.SnapshotError())
	}
}
