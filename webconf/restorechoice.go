package webconf

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/backups"
)

// listTime is how long a page waits for the destinations.
const listTime = 3 * time.Second

// storedBackups lists the newest backups that this node can read, for a choice on a page. They are followed by the destinations that
// cannot be listed, which have no File.
func (c *call) storedBackups() []backups.Stored { return c.offeredBackups(backups.Newest) }

// offeredBackups is storedBackups with another choice than the newest.
func (c *call) offeredBackups(best func(list []backups.Stored, most int) []backups.Stored) []backups.Stored {
	ctx, cancel := context.WithTimeout(c.Request().Context(), listTime)
	defer cancel()
	list, _ := c.m.Backups.List(ctx) // the list has the errors
	offered := best(list, mostStored)
	return append(offered, slices.DeleteFunc(list, func(s backups.Stored) bool { return s.File != "" })...)
}

// mostStored is how many backups a page offers.
const mostStored = 30

// bestForKeys chooses the backups from which keys can be restored, the most promising first. The newest is not always the best:
// a restored cluster creates backups before its keys are back.
func bestForKeys(s *cluster.State, list []backups.Stored, most int) []backups.Stored {
	list = slices.DeleteFunc(backups.Newest(list, len(list)), func(b backups.Stored) bool { return b.NoKeys })
	if s.Unfinished() {
		wanted := filesWithMissingKeys(s)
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
func filesWithMissingKeys(s *cluster.State) map[string]bool {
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
