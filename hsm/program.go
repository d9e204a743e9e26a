package hsm

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/keyferry/keyferry/internal/files"
	"golang.org/x/sys/unix"
)

const thisProgram = "/proc/self/exe"

// workerDigest is the SHA-256 of the worker program that packaging/build-program has built with this one. It is empty in other builds.
var workerDigest string

// workerVerified is the change time that the file had when its digest matched. Computing that takes longer than starting a worker.
var workerVerified atomic.Int64

// openWorker keeps the file open, so that it stays the same after an upgrade.
var openWorker = sync.OnceValues(func() (*os.File, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	f, _, err := files.OpenRegular(filepath.Join(filepath.Dir(self), "keyferry-hsm-worker"))
	return f, err
})

// WorkerProgram returns the path of the program that workers run by default: keyferry-hsm-worker beside this program, as the first call
// or worker found it, or else this program itself. An error says why it is this program although it was built with a worker.
func WorkerProgram() (string, error) {
	f, err := workerFile()
	if f == nil {
		self, _ := os.Executable()
		return self, err
	}
	return f.Name(), nil
}

// workerFile returns nil if this program must be its own worker. It checks the file each time, because cp overwrites one in place.
func workerFile() (*os.File, error) {
	if workerDigest == "" {
		return nil, nil
	}
	f, err := openWorker()
	if err == nil {
		err = checkWorker(f, workerDigest, &workerVerified)
	}
	if err != nil {
		return nil, fmt.Errorf("keyferry-hsm-worker is not used: %w", err)
	}
	return f, nil
}

// checkWorker refuses a file that has another digest, or that others could change after the check. Its directory does not matter once it is open.
func checkWorker(f *os.File, digest string, verified *atomic.Int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}

	self, err := os.Stat(thisProgram)
	if err != nil {
		return err
	}

	stat := info.Sys().(*syscall.Stat_t)
	switch {
	case stat.Uid != 0 && stat.Uid != self.Sys().(*syscall.Stat_t).Uid:
		return fmt.Errorf("%s does not belong to root or the owner of this program", f.Name())
	case info.Mode()&0o022 != 0:
		return fmt.Errorf("%s can be changed by others than its owner", f.Name())
	case unix.Access(fmt.Sprint("/proc/self/fd/", f.Fd()), unix.X_OK) != nil:
		return fmt.Errorf("%s is not executable", f.Name())
	case verified.Load() == stat.Ctim.Nano():
		return nil
	}

	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(f, 0, info.Size())); err != nil {
		return err
	}
	if fmt.Sprintf("%x", sum.Sum(nil)) != digest {
		return fmt.Errorf("%s is from another build, or was changed", f.Name())
	}
	verified.Store(stat.Ctim.Nano())
	return nil
}
