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
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
)

// companions are the extensions of what people keep beside backups: certificates, requests, CRLs, the recovery sheet and the configuration.
// Such a file in a directory is tried like any other, but it is no surprise if it is not a backup.
var companions = []string{".pem", ".crt", ".cer", ".der", ".p7b", ".csr", ".crl", ".txt", ".pdf", ".toml"}

// addFiles sends the backups to the node. One that the user has named must be usable, because it may be the latest. So must the one in a
// directory that is the latest by its name, if the state is still to be restored. Other unusable files are listed, and do not stop the restore.
func (r *guidedRestore) addFiles(ctx context.Context, paths []string, replace bool) error {
	found, err := r.findBackups(paths)
	if err == nil && replace {
		_, err = api.DiscardRestoreFiles.Call(ctx, r.Client(), api.None{})
	}
	if err != nil {
		return err
	}

	var added []restoreflow.File
	var unusable []string
	for _, path := range found {
		named := slices.Contains(paths, path)
		file, err := r.addFile(ctx, path, named)
		switch {
		case err == nil && files.IsStream(path):
			r.Note("The node keeps the backup from the pipe until the restore ends, so you can repeat the command without it.")
			added = append(added, file)
		case err == nil:
			added = append(added, file)
		case named || len(found) == 1 || ctx.Err() != nil:
			return fmt.Errorf("%s: %w", path, err)
		case slices.Contains(companions, strings.ToLower(filepath.Ext(path))):
		default:
			r.skipped(path, err)
			unusable = append(unusable, path)
		}
	}

	if len(added) == 0 {
		return fmt.Errorf("there is no usable backup in %s", strings.Join(paths, ", "))
	}
	if replace {
		return checkLatestUsable(added, unusable)
	}
	return nil
}

func (r *guidedRestore) addFile(ctx context.Context, path string, named bool) (restoreflow.File, error) {
	f, err := openBackup(path, named)
	if err != nil {
		return restoreflow.File{}, err
	}
	defer f.Close()

	return api.AddRestoreFile.Call(ctx, r.Client(), api.AddRestoreFileRequest{Name: path, File: f})
}

// checkLatestUsable refuses to go on with older backups when a later one is damaged: its accounts, policies and keys would be lost unseen.
func checkLatestUsable(usable []restoreflow.File, unusable []string) error {
	latest := slices.MaxFunc(usable, func(a, b restoreflow.File) int { return a.Created.Compare(b.Created) })
	for _, path := range unusable {
		_, created, isBackup := backup.ParseFileName(filepath.Base(path))
		if isBackup && created.After(latest.Created) {
			return fmt.Errorf("%s is later than all usable backups: get another copy of it, "+
				"or name the usable files instead of their directory to restore an earlier state", path)
		}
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
