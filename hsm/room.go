package hsm

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// minFree leaves room for what other programs write between a check and the write that it is for.
const minFree = 1 << 20

// rewrittenFolder returns the directory in which the module empties files and writes them again, or "". SoftHSM does that to a token's
// master key at each login, and to a key at each change. If the write fails, they are lost. NSS has transactions.
func (c Config) rewrittenFolder() string {
	switch name := filepath.Base(c.Path); {
	case strings.Contains(name, "opencryptoki"):
		return "/var/lib/opencryptoki"
	case strings.Contains(name, "softhsm"), c.Env["SOFTHSM2_CONF"] != "": // also behind another library
		return c.softHSMFolder()
	}
	return ""
}

// CheckRoom fails with DiskFull if a write to a folder may fail for lack of space. Other faults are left to the module.
func CheckRoom(folder string) error {
	if folder != "" && diskFull(folder) {
		return &Error{Code: DiskFull, Advice: "Free some space in " + folder}
	}
	return nil
}

func diskFull(dir string) bool {
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) == nil && disk.Blocks > 0 && disk.Bavail*uint64(disk.Bsize) < minFree {
		return true
	}
	f, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600) // only a write shows quotas and limits
	if err == nil {
		_, err = f.Write(make([]byte, 16<<10))
		err = errors.Join(err, f.Close())
	}
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.EFBIG)
}
