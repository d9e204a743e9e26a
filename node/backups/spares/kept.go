package spares

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/files"
)

// This file keeps the shares in the files of a guided restore, until that ends.

// A Source says where kept shares are from. Those of an earlier source, in alphabetical order, come first.
type Source string

// The sources of kept shares.
const (
	FromCard  Source = "card"
	FromLater Source = "later-backup"
)

const maxKept = 2000

func keptDir(dataDir string) string { return filepath.Join(dataDir, "restore-spares") }

// Keep stores the shares of one file in a node's data directory.
func Keep(dataDir string, from Source, shares []Share) error {
	if len(shares) == 0 {
		return nil
	}

	text, err := json.Marshal(shares)
	if err != nil {
		return err
	}

	dir := keptDir(dataDir)
	if err := errors.Join(os.MkdirAll(dir, 0o700), files.SyncDir(dataDir)); err != nil {
		return err
	}
	if entries, _ := os.ReadDir(dir); len(entries) >= maxKept {
		return fmt.Errorf("a restore takes the spare cards of at most %d files", maxKept)
	}
	return files.Write(filepath.Join(dir, fmt.Sprintf("%s-%x.json", from, sha256.Sum256(text))), text, 0o600)
}

// Kept returns the stored shares. After an error, it still returns those that could be read.
func Kept(dataDir string) (all []Share, failed error) {
	entries, err := os.ReadDir(keptDir(dataDir))
	if !errors.Is(err, fs.ErrNotExist) {
		failed = err
	}

	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".json" { // it is being written
			continue
		}

		var shares []Share
		text, err := os.ReadFile(filepath.Join(keptDir(dataDir), e.Name()))
		if err == nil {
			err = json.Unmarshal(text, &shares)
		}
		failed = errors.Join(failed, err)
		all = append(all, shares...)
	}

	return all, failed
}

// Forget removes the stored shares.
func Forget(dataDir string) error { return os.RemoveAll(keptDir(dataDir)) }
