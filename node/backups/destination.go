// This file defines what all kinds of destinations have in common, and creates a destination from its settings.

package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/internal/files"
)

// A Destination stores backups. A backup counts once it has been read back and compared. No file is ever replaced,
// and only directories are pruned, so other destinations need no permission to delete.
type Destination interface {
	Put(ctx context.Context, from io.ReaderAt, size int64, m backup.Manifest) error
	List(ctx context.Context) ([]File, error)
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	String() string // for display
}

// A DestinationConfig has the settings of a destination: a directory, an S3-compatible store or an SFTP server. One of Directory, S3
// and SFTP is set.
type DestinationConfig struct {
	Name         string
	Directory    string
	OtherMachine bool // it is on another machine, although its file system is a local one, or its address a loopback one

	S3              string // https://host/bucket/prefix
	Region          string
	CredentialsFile string
	Profile         string // in CredentialsFile
	CAFile          string

	SFTP    string // sftp://user@host:port/directory
	KeyFile string
	HostKey string
}

// Check reports what is wrong with the settings. It connects to nothing.
func (t DestinationConfig) Check() error {
	_, err := t.destination(nil)
	return err
}

// CheckFiles reads the credentials and certificates of a server as a backup does. It connects to nothing.
func (t DestinationConfig) CheckFiles() error {
	dest, err := t.destination(nil)
	if err != nil {
		return err
	}
	switch p := dest.(type) {
	case *objectStore:
		_, err = p.client()
	case *sftpServer:
		_, err = p.signer()
	}
	return err
}

// destination returns the destination. It opens no connection or file, so that a bad destination cannot prevent a start. write becomes
// Directory.Write.
func (t DestinationConfig) destination(write func(place string, write func() error) error) (Destination, error) {
	set := 0
	for _, where := range []string{t.Directory, t.S3, t.SFTP} {
		if where != "" {
			set++
		}
	}

	switch {
	case set != 1:
		return nil, errors.New("name one of directory, s3 and sftp")
	case t.S3 == "" && t.Region+t.CredentialsFile+t.Profile+t.CAFile != "":
		return nil, errors.New("region, credentials_file, profile and ca_file are for s3 only")
	case t.SFTP == "" && t.KeyFile+t.HostKey != "":
		return nil, errors.New("key_file and host_key are for sftp only")
	case t.S3 != "":
		return newStore(t)
	case t.SFTP != "":
		return newServer(t)
	case !path.IsAbs(t.Directory):
		return nil, fmt.Errorf("the directory must be an absolute path, not %q", t.Directory)
	}

	return inDirectory{Directory{Path: t.Directory, Write: write}}, nil
}

// inDirectory is a Directory as a Destination.
type inDirectory struct{ Directory }

func (d inDirectory) Put(_ context.Context, from io.ReaderAt, size int64, m backup.Manifest) error {
	return d.Directory.Put(from, size, m)
}

func (d inDirectory) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return d.Directory.Open(name)
}

func (d inDirectory) String() string { return d.Path }

// secretFile reads the file that a setting names.
func secretFile(setting, path string) ([]byte, error) {
	b, err := files.ReadSecret(path, files.RefusePublic)
	if is[*fs.PathError](err) {
		return nil, unreadableError(setting, err)
	} else if err != nil {
		return nil, errs.Explain(nil, "%s: %v", setting, err)
	}
	return b, nil
}

// An entry is a file in the listing of a destination.
type entry struct {
	name string
	size int64
}

// backupsAmong returns the backups in a listing, the newest first.
func backupsAmong(found []entry) []File {
	files := []File{}
	for _, e := range found {
		if f, ok := listedAs(e.name, e.size); ok {
			files = append(files, f)
		}
	}
	slices.SortFunc(files, newestFirst)
	return files
}

// listedAs describes a backup from its name and size alone.
func listedAs(name string, size int64) (File, bool) {
	if !isBackupName(name) {
		return File{}, false
	}
	f := File{Name: name, Size: size}
	f.Manifest.Node, f.Manifest.Created, _ = backup.ParseFileName(name) // the node still has the name of the cluster before it
	return f, true
}
