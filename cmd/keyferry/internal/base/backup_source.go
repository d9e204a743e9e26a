package base

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/internal/files"
)

// A BackupSource locates a backup: a file on this machine, or one that the node stores.
type BackupSource struct {
	File   *os.File
	Stored string   // destination and name
	Copies []string // of that backup in other destinations
}

// LocateBackup opens a local file or, if a destination is given, refers to a backup that the node stores there.
func LocateBackup(name, place string) (BackupSource, error) {
	if place != "" {
		return BackupSource{Stored: place + "/" + name}, nil
	}

	f, err := files.Open(name)
	if errors.Is(err, syscall.EISDIR) {
		return BackupSource{}, fmt.Errorf("%s is a folder: pack it with \"tar -cf backup.tar FOLDER\", and use that file", name)
	}
	return BackupSource{File: f}, err
}

// Close closes the local file, if there is one.
func (s BackupSource) Close() {
	if s.File != nil {
		s.File.Close()
	}
}

// Form returns the request that sends the backup with its recovery code.
func (s BackupSource) Form(code []byte, slots []string) api.BackupForm {
	f := api.BackupForm{Code: code, Slots: slots, Stored: s.Stored}
	if s.File != nil { // a nil *os.File is not a nil io.Reader
		f.File = s.File
	}
	return f
}
