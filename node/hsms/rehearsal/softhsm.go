package rehearsal

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"syscall"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/softhsm"
)

const (
	softDirs       = "keyferry-probe-*"
	softConfig     = "keyferry-probe.conf"
	installSoftHSM = "Install SoftHSM 2, and run this test again"
)

// FindSoftHSM returns the path of SoftHSM's library, or "".
func FindSoftHSM() string {
	for _, path := range []string{"/usr/lib/softhsm/libsofthsm2.so", "/usr/lib64/pkcs11/libsofthsm2.so", "/usr/local/lib/softhsm/libsofthsm2.so"} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// A softHSM is a token in a temporary directory, which is locked while it is in use.
type softHSM struct {
	side
	dir    *os.File
	module *hsm.Module
}

// softHSM returns the temporary token. If there is none, its field unfit says why.
func (r *rehearsal) softHSM(ctx context.Context) *side {
	if r.soft != nil {
		return &r.soft.side
	}

	r.soft = &softHSM{side: side{name: "SoftHSM"}}
	switch {
	case r.first.unfit != nil || r.stopped() != nil: // no step will run
		r.soft.unfit = skip{why: "the test has ended"}
	case r.SoftHSM == "":
		r.soft.unfit = skip{"SoftHSM is not installed", "Install SoftHSM 2, or name a second token with --with"}
	default:
		r.private = append(r.private, r.SoftHSM, os.TempDir())
		err := r.soft.start(ctx, r.SoftHSM)
		if err == nil {
			err = r.soft.test(ctx)
		}
		if err != nil {
			r.soft.unfit = skip{"no temporary SoftHSM token: " + err.Error(), "Check that SoftHSM works, and that TMPDIR is writable"}
		}
	}

	return &r.soft.side
}

func (s *softHSM) start(ctx context.Context, library string) error {
	dir, err := os.MkdirTemp("", softDirs)
	if err != nil {
		return err
	}
	if s.dir, err = lockDir(dir); err != nil {
		os.Remove(dir)
		return err
	}

	config := filepath.Join(dir, softConfig)
	if err := os.WriteFile(config, []byte(softhsm.Settings(dir)), 0o600); err != nil {
		return err
	}

	s.module = hsm.Start(hsm.Config{Name: s.name, Path: library, Env: map[string]string{"SOFTHSM2_CONF": config}})
	code := rand.Text()
	info, err := s.module.InitToken(ctx, "probe", []byte(rand.Text()), []byte(code))
	if err != nil {
		return err
	}
	s.Token = s.module.Token(info.Serial)
	return s.Login(ctx, []byte(code), false)
}

func (s *softHSM) close() error {
	if s.module != nil {
		s.module.Close()
	}
	if s.dir == nil {
		return nil
	}
	defer s.dir.Close()
	return os.RemoveAll(s.dir.Name())
}

func lockDir(path string) (*os.File, error) {
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		dir.Close()
		return nil, err
	}
	return dir, nil
}

// removeAbandoned removes the temporary tokens of this user's killed runs. A run writes its configuration only once it has the lock.
func removeAbandoned() {
	configs, _ := filepath.Glob(filepath.Join(os.TempDir(), softDirs, softConfig))
	for _, config := range configs {
		dir, err := lockDir(filepath.Dir(config))
		if err != nil {
			continue
		}
		if info, err := dir.Stat(); err == nil && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid() {
			os.RemoveAll(dir.Name()) // otherwise the next run tries again
		}
		dir.Close()
	}
}
