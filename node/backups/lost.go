// This file takes the records of exports from the stored backups of a history that the cluster has lost. Only the recovery code opens
// them, so it happens when a person enters that.

package backups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/state"
)

const (
	lostWait      = 10 * time.Second // how long the person waits for the search, which then goes on alone
	lostTimeout   = 15 * time.Minute // how long the search may keep the recovery code
	maxLostByNode = 20               // how many files of one node are downloaded from a server
)

// Ledger takes the records of exports: see package ledger.
type Ledger interface {
	Learn(last *state.State) error
	Merge(ctx context.Context) error
}

// ReadLost merges the records of exports from the backups that the cluster's history does not include, if it has ever lost a part of that.
// A failure is only logged: the warning that records may be missing stays in any case. The caller may clear the code afterwards.
func (b *Backups) ReadLost(ctx context.Context, entered *backup.Code) {
	if s := b.h.State(); len(histories.Of(s)) == 0 || s.IsRehearsal() || b.deps.Ledger == nil {
		return
	}

	text := entered.Text()
	defer clear(text)
	code, err := backup.ParseCode(text)
	if err != nil {
		b.h.Log.Warn("later backups are not searched for records of exports", "error", err)
		return
	}

	search, stop := context.WithTimeout(context.WithoutCancel(ctx), lostTimeout)
	b.h.Go(func() {
		defer stop()
		defer code.Clear()
		if err := b.mergeLost(search, code); err != nil {
			b.h.Log.Warn("the records of exports in later backups are not merged yet", "error", err)
		}
	})
	b.h.Go(func() {
		select {
		case <-b.closing:
			stop()
		case <-search.Done():
		}
	})

	select {
	case <-search.Done():
	case <-ctx.Done():
	case <-time.After(lostWait):
	}
}

func (b *Backups) mergeLost(ctx context.Context, code *backup.Code) error {
	var ends lostEnds
	for _, t := range b.all() {
		if err := b.findLost(ctx, t, code, &ends); err != nil {
			b.h.Log.Warn("a destination is not searched for records of exports", "destination", t.Name, "error", err)
		}
	}

	for _, last := range ends {
		if err := b.deps.Ledger.Learn(last); err != nil {
			return err
		}
	}
	return b.deps.Ledger.Merge(ctx)
}

// lostEnds holds the last state of each lost history. An earlier one would doubt exports of which a later one knows the result.
type lostEnds []*state.State

func (ends lostEnds) include(m backup.Manifest) bool {
	return slices.ContainsFunc(ends, func(s *state.State) bool { return passedThrough(s, m) })
}

// add takes the state of a backup that the ends do not include.
func (ends *lostEnds) add(next *state.State) {
	*ends = slices.DeleteFunc(*ends, func(s *state.State) bool {
		last, logged := s.EntryAt(state.LastAuditSeq(s))
		return logged && next.Includes(s.Cluster.Generation, last.Seq, last.Hash)
	})
	*ends = append(*ends, next)
}

func passedThrough(s *state.State, m backup.Manifest) bool {
	return s.Includes(m.Cluster.Generation, m.Audit.Seq, m.Audit.Hash)
}

// findLost adds the lost histories at a target to ends. In a directory, the manifests show which files to open. The listing of a server has
// only names, so there it downloads the newest files of each node, until one is from a lost history.
func (b *Backups) findLost(ctx context.Context, t *target, code *backup.Code, ends *lostEnds) error {
	listing, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	files, err := t.list(listing)
	if err != nil {
		return err
	}
	if !b.deps.CatchUp(listing) { // otherwise the newest backup of another node could seem lost
		return fmt.Errorf("node %s has not caught up with a majority", b.h.Name())
	}

	s := b.h.State()
	files = b.unexplained(s, t, files)
	slices.SortFunc(files, newestByName)

	_, near := t.directory()
	downloads := map[string]int{}
	for _, file := range files {
		node := nodeInName(s, file.Name)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case near && (file.Err != nil || ends.include(file.Manifest)):
			continue
		case !near && downloads[node] >= maxLostByNode:
			continue
		}

		downloads[node]++
		lost, err := b.openLost(ctx, t.Name+"/"+file.Name, code, ends)
		if err != nil {
			b.h.Log.Warn("a backup is not searched for records of exports", "destination", t.Name, "file", file.Name, "error", err)
		}
		if lost {
			downloads[node] = maxLostByNode
		}
	}
	return nil
}

// newestByName is newestFirst for listings that may lack manifests. The names of one node's files differ only in their times.
func newestByName(a, b File) int {
	return cmp.Or(b.Manifest.Created.Compare(a.Manifest.Created), strings.Compare(b.Name, a.Name))
}

// openLost reports whether a stored file is from a lost history of this cluster, and adds its state to ends if they lack it.
func (b *Backups) openLost(ctx context.Context, stored string, code *backup.Code, ends *lostEnds) (lost bool, err error) {
	copied, size, err := b.Fetch(ctx, stored)
	if err != nil {
		return false, err
	}
	defer copied.Close()

	f, err := backup.Read(copied, size)
	if err != nil {
		return false, err
	}
	if s := b.h.State(); f.Manifest.Cluster.ID != s.Cluster.ID || passedThrough(s, f.Manifest) {
		return false, nil
	}
	if ends.include(f.Manifest) {
		return true, nil
	}

	last, err := b.deps.StateIn(f, code)
	if err != nil || last.IsRehearsal() {
		return false, err
	}
	ends.add(last)
	return true, nil
}
