package world

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var BackupName = regexp.MustCompile(`keyferry-[\w-]+\.tar`)

// NeedsCopyOfBackup reports whether a key can get no further backup, and only one on a node's own disk has it.
func (w *World) NeedsCopyOfBackup(v *View, k *Key) bool {
	b := v.Backup(k).Backup
	m := w.Member(b.Node)
	return k.Sealed && b.Local && m != nil && m.Running() && !w.WithoutNAS
}

// Contents are the fingerprints of the keys in a backup, and the recovery code that opens it.
type Contents struct {
	Code string
	Keys []string
}

var errBackupDeleted error = Refusal("a node has just deleted the backup")

// Open returns the contents of a backup. It tries each recovery code that the cluster has had, in a dry run of a restore.
func (w *World) Open(path string) (Contents, error) {
	c, known := w.Opened[path]
	if known {
		return c, nil
	}

	var err error
	for _, tried := range w.Codes {
		c.Code = tried
		var out string
		var preview struct {
			Slots []struct{ Keys []Row }
		}
		out, err = w.Run(w.First(), c.Code+"\n", "backup", "restore", path, "--all-slots", "--dry-run", "-o", "json")
		if json.Unmarshal([]byte(out), &preview) != nil {
			if err != nil && strings.Contains(err.Error(), "recovery code does not open") {
				continue
			}
			break
		}

		for _, s := range preview.Slots {
			for _, k := range s.Keys {
				c.Keys = append(c.Keys, k.Key.Fingerprint)
			}
		}
		w.Opened[path] = c
		return c, nil
	}
	if err != nil && strings.Contains(err.Error(), "no keys") {
		w.Opened[path] = c
		return c, nil
	}

	if _, gone := os.Stat(path); gone != nil {
		return c, errBackupDeleted
	}
	return c, fmt.Errorf("%s cannot be opened: %v", path, err)
}

// FileWith returns a stored backup that has a key, or nothing.
func (w *World) FileWith(k *Key) (string, error) {
	stored := w.StoredFiles()
	for _, name := range slices.Backward(k.Files) {
		if slices.Contains(stored, name) {
			return filepath.Join(w.NAS, name), nil
		}
	}

	for _, name := range stored {
		path := filepath.Join(w.NAS, name)
		if c, err := w.Open(path); errors.Is(err, errBackupDeleted) { // a later one has replaced it
			return w.FileWith(k)
		} else if err != nil || slices.Contains(c.Keys, k.Fingerprint) {
			return path, err
		}
	}

	return "", nil
}

func CopyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o600)
}
