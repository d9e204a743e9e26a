package backupcmd

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/secrets"
)

// companions are the extensions of what people keep beside backups: certificates, requests, CRLs, the recovery sheet and the configuration.
// Such a file in a directory is tried like any other, but it is no surprise if it is not a backup.
var companions = []string{".pem", ".crt", ".cer", ".der", ".p7b", ".csr", ".crl", ".txt", ".pdf", ".toml"}

// addFiles sends the backups to the node. One that the user has named must be usable, because it may be the latest. Unusable files in a
// directory are listed, and do not stop the restore.
func (r *guidedRestore) addFiles(ctx context.Context, paths []string, replace bool) error {
	found, err := r.findBackups(paths)
	if err == nil && replace {
		_, err = api.DiscardRestoreFiles.Call(ctx, r.Client(), api.None{})
	}
	if err != nil {
		return err
	}

	added := 0
	for _, path := range found {
		named := slices.Contains(paths, path)
		f, err := openBackup(path, named)
		if err == nil {
			_, err = api.AddRestoreFile.Call(ctx, r.Client(), api.AddRestoreFileRequest{Name: path, File: f})
			f.Close()
		}
		switch {
		case err == nil && files.IsStream(path):
			r.Note("The node keeps the backup from the pipe until the restore ends, so you can repeat the command without it.")
			added++
		case err == nil:
			added++
		case named || len(found) == 1 || ctx.Err() != nil:
			return fmt.Errorf("%s: %w", path, err)
		case slices.Contains(companions, strings.ToLower(filepath.Ext(path))):
		default:
			r.skipped(path, err)
		}
	}

	if added == 0 {
		return fmt.Errorf("there is no usable backup in %s", strings.Join(paths, ", "))
	}
	return nil
}

// openBackup opens a file that the user has named, or that was found in a directory. Nobody may ever write to a pipe that was only found.
func openBackup(path string, named bool) (*os.File, error) {
	if named {
		return files.Open(path)
	}
	f, _, err := files.OpenRegular(path)
	return f, err
}

// readCodeFile returns the authentication code in a file or pipe.
func readCodeFile(path string) (string, error) {
	if !files.IsStream(path) {
		return files.ReadSecretLine(path, files.RefusePublic)
	}
	line, err := secrets.ReadFile(path)
	return strings.TrimSpace(string(line)), err
}

func (r *guidedRestore) skipped(path string, why error) {
	fmt.Fprintln(r.Err, base.Printable(fmt.Sprintf("Warning: %s is not used: %v.", path, why)))
}

// findBackups replaces each directory with the files below it, except hidden ones and those of the audit log.
func (r *guidedRestore) findBackups(paths []string) (found []string, err error) {
	for _, root := range paths {
		if info, err := files.Stat(root); err != nil {
			return nil, err
		} else if !info.IsDir() {
			found = append(found, root)
			continue
		}

		_ = fs.WalkDir(os.DirFS(root), ".", func(path string, e fs.DirEntry, err error) error { // it returns only the errors below
			hidden := path != "." && strings.HasPrefix(filepath.Base(path), ".")
			switch {
			case err != nil:
				r.skipped(filepath.Join(root, path), err)
			case hidden && e.IsDir():
				return fs.SkipDir
			case !hidden && !e.IsDir():
				found = append(found, filepath.Join(root, path))
			}
			return nil
		})
	}

	return slices.DeleteFunc(found, func(path string) bool { return strings.HasSuffix(path, backup.AuditSuffix) }), nil
}
