package world

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"time"
)

// The daemon has no setting for its clock, and libfaketime does not reach Go programs. So a machine with a wrong clock runs a copy of the
// program, in which the constant that time.Now adds to the system's seconds has another value.
const (
	wallOffset = 2682288000 // the seconds from 1885 to 1970
	clockError = 3 * time.Hour
)

func clockConstant(ahead time.Duration) []byte {
	return binary.LittleEndian.AppendUint32(nil, wallOffset+uint32(ahead.Seconds()))
}

// hasClockConstant reports whether a program has the constant exactly once, as those for amd64 do.
func hasClockConstant(path string) bool {
	content, err := os.ReadFile(path)
	return err == nil && bytes.Count(content, clockConstant(0)) == 1
}

// daemonOf returns the program that a machine runs. It creates the copy with the wrong clock when that is first needed.
func (w *World) daemonOf(m *Machine) (string, error) {
	if !m.Ahead {
		return w.Program.path, nil
	}

	dir := filepath.Join(w.Dir, "ahead")
	path := filepath.Join(dir, "keyferry")
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}

	content, err := os.ReadFile(w.Program.path)
	if err := cmp.Or(err, os.Mkdir(dir, 0o700)); err != nil {
		return "", err
	}

	const worker = "keyferry-hsm-worker"
	err = errors.Join(CopyFile(w.Program.beside(worker), filepath.Join(dir, worker)), os.Chmod(filepath.Join(dir, worker), 0o700))
	if err != nil {
		return "", err
	}
	return path, os.WriteFile(path, bytes.Replace(content, clockConstant(0), clockConstant(clockError), 1), 0o700)
}
