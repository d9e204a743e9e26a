package backuppages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// listTimeout limits how long a page waits for the destinations.
const listTimeout = 3 * time.Second

// A BackupChoice is the part of a form that names a backup: one that this node can read, or else a file.
type BackupChoice struct {
	Path     string           // of the form
	Stored   []base.Choice    // the best first
	Unlisted []backups.Stored // destinations that cannot be listed
	Upload   bool             // the user has asked for the upload field
}

// offerBackups lists the backups that best chooses.
func offerBackups(c *base.Call, path string, best func(list []backups.Stored, most int) []backups.Stored) BackupChoice {
	ctx, cancel := context.WithTimeout(c.Request().Context(), listTimeout)
	defer cancel()
	list, _ := c.Member.Backups.List(ctx) // the list has the errors
	b := BackupChoice{Path: path, Upload: c.QueryParams().Has("file")}
	for _, s := range best(list, maxStored) {
		where := s.Target
		if s.Cluster != c.Member.State().Cluster.Name {
			where += ", cluster " + s.Cluster
		}
		created := s.Created.In(cmp.Or(c.Zone(), time.UTC)).Format("2006-01-02 15:04:05 MST") // an option cannot contain a <time>
		b.Stored = append(b.Stored, base.Choice{Value: s.Path(), Words: fmt.Sprintf("%s, %s (%s)", s.Node, created, where)})
	}

	b.Unlisted = slices.DeleteFunc(list, func(s backups.Stored) bool { return s.File != "" })
	return b
}

// FromFile reports whether the form takes a file.
func (b BackupChoice) FromFile() bool { return b.Upload || len(b.Stored) == 0 }

// errorField returns the field that an error of the form is about.
func (b BackupChoice) errorField(err error) string {
	if _, wrong := errors.AsType[restore.WrongCode](err); wrong {
		return "code"
	}
	if b.FromFile() {
		return "file"
	}
	return "stored"
}

const maxStored = 30

// bestForKeys chooses the backups from which keys can be restored, the most promising first. The newest is not always the best:
// a restored cluster creates backups before its keys are back.
func bestForKeys(s *state.State, list []backups.Stored, most int) []backups.Stored {
	list = slices.DeleteFunc(backups.Newest(list, len(list)), func(b backups.Stored) bool { return b.NoKeys })
	if s.Unfinished() {
		wanted := filesWithMissingKeys(s)
		// First the backups that are known to have missing keys, then the others from before the restore, and last those created since.
		rank := func(b backups.Stored) int {
			switch {
			case wanted[b.File]:
				return 0
			case !b.Created.Before(s.Backup.After.Time.Truncate(time.Second)):
				return 2
			}
			return 1
		}
		slices.SortStableFunc(list, func(a, b backups.Stored) int { return rank(a) - rank(b) })
	}

	return list[:min(len(list), most)]
}

// filesWithMissingKeys names the backups in which the lost cluster had keys that the uploaded file lacks.
func filesWithMissingKeys(s *state.State) map[string]bool {
	files := map[string]bool{}
	for label, slot := range s.Backup.After.Slots {
		for fp, k := range slot.Keys {
			if _, file, _ := strings.Cut(k.Stored, "/"); file != "" && !k.Dismissed && !s.KeyRestored(label, fp) {
				files[file] = true
			}
		}
	}
	return files
}
