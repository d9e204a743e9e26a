package auditcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/audit"
)

func auditFilesTable(s audit.ArchiveStatus, row func(...any)) {
	row("Files in "+s.Directory, s.Summary())
	if lacks := s.Lacks(); lacks != "" {
		row("Not on this node", lacks)
	}
	if s.Others > 0 {
		row("Other files", fmt.Sprintf("%d, kept but not exported: they are before a gap, or of another history", s.Others))
	}

	for _, f := range s.Faults {
		row("File", f.String())
	}

	if s.Error != "" {
		row("Files cannot be written", s.Error)
	}

	for _, c := range s.Copies {
		row("Copies in "+c.Destination, strings.TrimSuffix(base.Count(c.Files, "file")+"; "+c.Error, "; "))
	}
}

// noteLackingEntries says why an export does not begin earlier than with the entry first, unless that was asked for.
func noteLackingEntries(ctx context.Context, a *base.App, first uint64) {
	if first == 1 {
		return
	}
	if s, err := api.GetAuditStatus.Call(ctx, a.Client(), api.None{}); err == nil && first <= s.Archive.First && s.Archive.Lacks() != "" {
		fmt.Fprintf(a.Err, "Note: %s.\n", s.Archive.Lacks())
	}
}

// noteUnlistedEntries says that a search has not covered the entries which are only in files, or uses that are still on their way.
func noteUnlistedEntries(ctx context.Context, a *base.App, filter api.AuditFilter) {
	if filter == (api.AuditFilter{}) {
		return
	}

	s, err := api.GetAuditStatus.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return
	}
	if s.First > 1 {
		fmt.Fprintf(a.Err, "Note: the entries before %d were not searched. To read them, use \"keyferry audit export\".\n", s.First)
	}
	if filter.Client != "" || filter.Act == model.ActUse {
		noteGaps(a, s.Undelivered)
	}
}

// auditFiles is the JSON of the commands that read files of the audit log.
type auditFiles struct {
	Files   int `json:"files"`
	Skipped int `json:"skipped"`
}

// eachAuditFile passes the decrypted files of the audit log to use. It names each that fails and continues, because a
// destination can have several copies of a file, also for former recovery codes.
func eachAuditFile(a *base.App, args []string, use func(path string, content []byte) error) (used, skipped int, err error) {
	paths, err := findAuditFiles(args)
	if err != nil {
		return 0, 0, err
	}

	var code *backup.Code
	for _, path := range paths {
		content, err := files.Read(path, audit.MaxFile, "a file of the audit log")
		if err == nil && backup.IsSealedAudit(content) {
			if code == nil {
				if code, err = recoveryCode(a); err != nil {
					return used, skipped, err
				}
				defer code.Clear()
			}
			content, err = backup.OpenAudit(content, code)
		} else if err == nil && strings.HasSuffix(path, backup.AuditSuffix) {
			err = errors.New("it is damaged")
		}
		if err == nil {
			err = use(path, content)
		}
		if err != nil {
			fmt.Fprintf(a.Err, "%s: %v\n", base.Printable(path), err)
			skipped++
			continue
		}
		used++
	}

	return used, skipped, nil
}

func recoveryCode(a *base.App) (*backup.Code, error) {
	typed, err := a.Secrets("Recovery code")
	if err != nil {
		return nil, err
	}
	defer clear(typed[0])
	return backup.ParseCode(typed[0])
}

// findAuditFiles replaces each directory with the files of the audit log in it.
func findAuditFiles(args []string) (paths []string, err error) {
	for _, arg := range args {
		if info, err := files.Stat(arg); err != nil {
			return nil, err
		} else if !info.IsDir() {
			paths = append(paths, arg)
			continue
		}

		list, err := os.ReadDir(arg)
		if err != nil {
			return nil, err
		}

		list = slices.DeleteFunc(list, func(e os.DirEntry) bool {
			return !strings.HasSuffix(e.Name(), backup.AuditSuffix) && !strings.HasSuffix(e.Name(), audit.FileSuffix)
		})
		if len(list) == 0 {
			return nil, fmt.Errorf("%s has no files of the audit log: their names end in %s or %s", arg, backup.AuditSuffix, audit.FileSuffix)
		}

		for _, e := range list {
			paths = append(paths, filepath.Join(arg, e.Name()))
		}
	}

	return paths, nil
}
