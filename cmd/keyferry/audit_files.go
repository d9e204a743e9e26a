package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/spf13/cobra"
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
		row("Copies in "+c.Destination, strings.TrimSuffix(count(c.Files, "file")+"; "+c.Error, "; "))
	}
}

// noteLackingEntries says why an export does not begin earlier than with the entry first, unless that was asked for.
func (a *app) noteLackingEntries(ctx context.Context, first uint64) {
	if first == 1 {
		return
	}
	if s, err := api.GetAuditStatus.Call(ctx, a.client(), api.None{}); err == nil && first <= s.Archive.First && s.Archive.Lacks() != "" {
		fmt.Fprintf(a.err, "Note: %s.\n", s.Archive.Lacks())
	}
}

// noteUnlistedEntries says that a search has not covered the entries which are only in files.
func (a *app) noteUnlistedEntries(ctx context.Context, filter api.AuditFilter) {
	if filter == (api.AuditFilter{}) {
		return
	}
	if s, err := api.GetAuditStatus.Call(ctx, a.client(), api.None{}); err == nil && s.First > 1 {
		fmt.Fprintf(a.err, "Note: the entries before %d were not searched. To read them, use \"keyferry audit export\".\n", s.First)
	}
}

// auditFiles is the JSON of the commands that read files of the audit log.
type auditFiles struct {
	Files   int `json:"files"`
	Skipped int `json:"skipped"`
}

func (a *app) auditImport() *cobra.Command {
	return &cobra.Command{
		Use:   "import FILE|DIRECTORY...",
		Short: "Bring old files of the audit log back to this node",
		Long: `Bring old files of the audit log back to this node, for example after a restore. Give the files that
end in .sealed from a destination of the backups, those that end in .jsonl.gz from the directory
"audit" of any node, or a directory with such files. For the encrypted ones it asks for the recovery code.

Each file is verified, and one that the node has is skipped. The other nodes get the files from
this one. The exit status is 0 only if no entries are missing afterwards.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.client()
			if _, err := api.GetAuditStatus.Call(c.Context(), cl, api.None{}); err != nil { // before the code is asked for
				return err
			}
			used, skipped, err := a.eachAuditFile(args, func(_ string, content []byte) error {
				_, err := api.ImportAuditFile.Call(c.Context(), cl, api.AuditFile{File: bytes.NewReader(content)})
				return err
			})
			if err != nil {
				return err
			}
			s, err := api.GetAuditStatus.Call(c.Context(), cl, api.None{})
			switch {
			case err != nil:
				return err
			case s.Archive.MissingTo > 0:
				return fmt.Errorf("%s accepted and %d skipped, but %s: look for their files at other destinations", count(used, "file"), skipped, s.Archive.Lacks())
			case used == 0:
				return errors.New("no file was imported")
			}
			a.result = auditFiles{used, skipped}
			fmt.Fprintf(a.out, "%s accepted, %d skipped. This node has the audit log from entry %d on.\n", count(used, "file"), skipped, s.Archive.First)
			return nil
		},
	}
}

func (a *app) auditDecrypt() *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use:   "decrypt FILE|DIRECTORY... --to DIRECTORY",
		Short: "Decrypt the files of the audit log that are stored with backups, offline",
		Long: `Decrypt the files that end in .sealed at a destination of the backups, without a daemon. It asks for
the recovery code. Each result is an export, compressed with gzip: check it with "keyferry audit
verify", and read it with zcat.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := os.MkdirAll(dir, 0o700); err != nil {
				return err
			}
			used, skipped, err := a.eachAuditFile(args, func(path string, content []byte) error {
				name := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(path), backup.AuditSuffix), audit.FileSuffix) + audit.FileSuffix
				return a.writeWhole(filepath.Join(dir, name), func(w io.Writer) error {
					_, err := w.Write(content)
					return err
				}, nil)
			})
			if err != nil {
				return err
			}
			if skipped > 0 {
				return fmt.Errorf("%s written to %s, and %d skipped", count(used, "file"), dir, skipped)
			}
			a.result = auditFiles{used, skipped}
			fmt.Fprintf(a.out, "%s written to %s.\n", count(used, "file"), dir)
			return nil
		},
	}
	c.Flags().StringVar(&dir, "to", "", "`directory` for the decrypted files")
	c.MarkFlagRequired("to")
	return c
}

// eachAuditFile passes the decrypted files of the audit log to use. It names each that fails and continues, because a
// destination can have several copies of a file, also for former recovery codes.
func (a *app) eachAuditFile(args []string, use func(path string, content []byte) error) (used, skipped int, err error) {
	paths, err := findAuditFiles(args)
	if err != nil {
		return 0, 0, err
	}
	var code *backup.Code
	for _, path := range paths {
		content, err := readAuditFile(path)
		if err == nil && backup.IsSealedAudit(content) {
			if code == nil {
				if code, err = a.recoveryCode(); err != nil {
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
			fmt.Fprintf(a.err, "%s: %v\n", printable(path), err)
			skipped++
			continue
		}
		used++
	}
	return used, skipped, nil
}

func (a *app) recoveryCode() (*backup.Code, error) {
	typed, err := a.secrets("Recovery code")
	if err != nil {
		return nil, err
	}
	defer clear(typed[0])
	return backup.ParseCode(typed[0])
}

// findAuditFiles replaces each directory with the files of the audit log in it.
func findAuditFiles(args []string) (paths []string, err error) {
	for _, arg := range args {
		if info, err := os.Stat(arg); err != nil {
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

func readAuditFile(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && info.Size() > audit.MaxFile {
		return nil, errors.New("it is too large for a file of the audit log")
	}
	return os.ReadFile(path)
}

func (a *app) auditAcceptGap() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "accept-gap",
		Short: "Accept that old entries of the audit log are lost on this node",
		Long: `Accept that the missing entries of the audit log are lost. This ends the alert on this node, and its
exports then begin after the gap. It is recorded in the audit log. No file is deleted, and "keyferry
audit import" can still close the gap.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cl := a.client()
			s, err := api.GetAuditStatus.Call(c.Context(), cl, api.None{})
			if err != nil {
				return err
			}
			last := s.Archive.MissingTo
			if last == 0 {
				return errors.New("no entries of the audit log are missing on this node")
			}
			if err := a.confirm(yes, fmt.Sprintf("On this node, %s. Its exports will begin with entry %d. Continue?", s.Archive.Lacks(), last+1)); err != nil {
				return err
			}
			if _, err := api.AcceptAuditGap.Call(c.Context(), cl, api.AcceptAuditGapRequest{Last: last}); err != nil {
				return err
			}
			fmt.Fprintf(a.out, "The exports of this node begin with entry %d.\n", last+1)
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
