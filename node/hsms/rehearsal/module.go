package rehearsal

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/keyferry/keyferry/hsm"
)

// Start starts a module for a rehearsal on a token. Its worker needs a journal to find keys that a kill has left without their names.
// That is in the user's cache directory, if there is one, and stays only while it has entries.
func Start(cfg hsm.Config, serial string) (m *hsm.Module, stop func(), err error) {
	dir, err := journalDir(cfg, serial)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, nil, errors.New("another test is running on this token: wait until it has ended")
	}
	if err != nil { // as for the account of a service
		m = hsm.Start(cfg)
		return m, m.Close, nil
	}

	cfg.Lock = filepath.Join(dir.Name(), "lock")
	m = hsm.Start(cfg)
	return m, func() {
		m.Close()
		os.Remove(cfg.Lock)
		os.RemoveAll(cfg.Lock + ".attributes") // what the worker has kept of the test keys
		os.Remove(dir.Name())                  // only if it is empty
		dir.Close()
	}, nil
}

func journalDir(cfg hsm.Config, serial string) (*os.File, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(fmt.Appendln(nil, cfg.Path, cfg.InitArgs, cfg.Env, serial))
	path := filepath.Join(cache, fmt.Sprintf("keyferry-probe-%x", sum[:8]))
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	return lockDir(path)
}
