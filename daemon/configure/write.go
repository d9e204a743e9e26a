package configure

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/daemon/systemd"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/softhsm"
)

// writeFile saves a file of the configuration. A new one gets mode and the account's group.
func writeFile(path string, text []byte, mode fs.FileMode, account systemd.Account) error {
	if err := makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	return files.SaveBytes(files.Output{Path: path, Mode: mode, Owner: &files.Owner{UID: -1, GID: int(account.GID)}}, text)
}

// makeDir creates the missing directories of a path, so that the daemon can traverse them regardless of root's umask.
func makeDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDir(filepath.Dir(dir)); err != nil {
		return err
	}
	return cmp.Or(os.Mkdir(dir, 0o755), os.Chmod(dir, 0o755))
}

// softHSM is a node's private SoftHSM configuration and token directory. Debian's are shared by the group softhsm, and one
// token that root has created there can keep the module from loading for all other users.
type softHSM struct{ conf, tokens string }

// newSoftHSM puts the tokens next to the data directory, not in it, because users clear that to let a node join again.
func newSoftHSM(configPath, dataDir string) *softHSM {
	return &softHSM{filepath.Join(filepath.Dir(configPath), "softhsm2.conf"), filepath.Clean(dataDir) + "-softhsm"}
}

// prepare creates the file and the directory, unless the file exists: it may name a directory with tokens.
func (s *softHSM) prepare(account systemd.Account) error {
	if _, err := os.Lstat(s.conf); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDir(filepath.Dir(s.tokens)); err != nil {
		return err
	}

	switch err := os.Mkdir(s.tokens, 0o700); {
	case errors.Is(err, fs.ErrExist): // from an earlier installation
	case err != nil:
		return err
	default:
		if err := os.Lchown(s.tokens, int(account.UID), int(account.GID)); err != nil {
			os.Remove(s.tokens)
			return err
		}
	}

	text := "# SoftHSM for Keyferry. Run SoftHSM's tools as the user " + account.User + ", or the daemon cannot read what they create.\n" +
		softhsm.Settings(s.tokens)
	return writeFile(s.conf, []byte(text), 0o644, account)
}
