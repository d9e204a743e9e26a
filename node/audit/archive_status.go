package audit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
)

// ArchiveStatus is the state of the files in which a node keeps the audit log.
type ArchiveStatus struct {
	Directory string    `json:"directory"`
	Files     int       `json:"files"`          // the number of files that lead to the current log without a gap
	Size      int64     `json:"size"`           // of those files, in bytes
	First     uint64    `json:"first"`          // the first entry that this node can export; 0 until it has checked its files
	Since     time.Time `json:"since,omitzero"` // the time of that entry
	Last      uint64    `json:"last"`           // the last entry in a file
	Retention Retention `json:"retention"`

	Earlier     string `json:"earlier,omitempty"`      // unless they are missing, why it lacks the entries before first: "removed", "lost" or "not_kept"
	MissingFrom uint64 `json:"missing_from,omitempty"` // the first entry of the newest gap
	MissingTo   uint64 `json:"missing_to,omitempty"`   // its last entry
	Searching   bool   `json:"searching,omitempty"`    // the gap is new, and other nodes may still fill it

	Others int             `json:"others"`           // files that are kept but not exported: before a gap, or of another history or cluster
	Faults []FileFault     `json:"faults,omitempty"` // damaged files, and those that were deleted in the last 24 hours
	Error  string          `json:"error,omitempty"`  // why the node cannot write its files
	Copies []ArchiveCopies `json:"copies,omitempty"` // at the destinations of backups
}

// Values of ArchiveStatus.Earlier.
const (
	EarlierRemoved = "removed"  // by the retention
	EarlierLost    = "lost"     // somebody has accepted the gap
	EarlierNotKept = "not_kept" // the cluster no longer had them when the node began its archive
)

// A FileFault is a file of an archive that is damaged or was deleted.
type FileFault struct {
	File     string `json:"file"`
	Damage   string `json:"damage,omitempty"` // what is wrong with it; empty if it was deleted
	Replaced bool   `json:"replaced"`         // the node has its entries again
}

// ArchiveCopies says how far a destination of backups has the files of an archive.
type ArchiveCopies struct {
	Destination string `json:"destination"`
	Files       int    `json:"files"`           // the number that were found there intact
	Error       string `json:"error,omitempty"` // why some are not there
}

// Lacks says which old entries the node does not have, and why. It returns "" if it has all.
func (st ArchiveStatus) Lacks() string {
	if st.First <= 1 {
		return ""
	}
	if st.MissingTo > 0 {
		return EntriesAre(st.MissingFrom, st.MissingTo) + " missing"
	}

	entries := fmt.Sprintf("entries 1 to %d", st.First-1)
	switch st.Earlier {
	case EarlierRemoved:
		return entries + " were removed by the retention settings"
	case EarlierLost:
		return entries + " are not exported, because a gap was accepted"
	}
	return entries + " were gone before this node began to keep files"
}

// Summary describes the files in one line.
func (st ArchiveStatus) Summary() string {
	switch {
	case st.First == 0:
		return "not checked yet"
	case st.Files == 0:
		return fmt.Sprintf("none yet; one for each %d entries, kept %s", EntriesPerFile, st.Retention)
	}
	return fmt.Sprintf("%d, with entries %d to %d in %.1f MB; kept %s", st.Files, st.First, st.Last, float64(st.Size)/1e6, st.Retention)
}

// String says what is wrong with the file.
func (f FileFault) String() string {
	switch {
	case f.Damage == "" && f.Replaced:
		return f.File + " was deleted, and has been replaced"
	case f.Damage == "":
		return f.File + " was deleted"
	case f.Replaced:
		return f.File + " was damaged, and has been replaced"
	}
	return f.File + " is damaged: " + f.Damage
}

// Status describes the archive as of its last update.
func (a *Archive) Status() ArchiveStatus {
	st := a.published.Load().status
	st.Retention = *a.retention.Load()
	if a.Copies != nil {
		st.Copies = a.Copies()
	}
	return st
}

// publish makes the result of an update visible.
func (a *Archive) publish(s *state.State, err error) {
	c := a.index.chain(s)
	before := a.published.Load().status
	linked := c.files()
	st := ArchiveStatus{Directory: a.dir, Files: len(linked), Size: sizeOf(linked), First: c.first, Since: s.Audit[0].Time,
		Others: len(a.index.Files) - len(linked), Faults: a.faults()}
	if len(c.older) > 0 {
		st.Since = c.older[0].Oldest
	}

	for _, f := range linked {
		st.Last = max(st.Last, f.Last)
	}

	for _, seen := range a.seen {
		if seen.problem == errForeign {
			st.Others++
		}
	}

	if st.MissingFrom, st.MissingTo = a.index.gap(c); st.MissingTo == 0 {
		st.Earlier = a.index.Earlier
		a.searching = time.Time{}
	} else {
		a.searching = cmp.Or(a.searching, time.Now())
		_, others := a.others(s)
		st.Searching = others > 0 && !a.searchedLongEnough()
		if !st.Searching && (before.Searching || before.MissingTo != st.MissingTo) {
			a.h.Log.Error("old entries of the audit log are missing on this node", "from", st.MissingFrom, "to", st.MissingTo)
		}
	}

	if err != nil {
		st.Error = err.Error()
		if before.Error == "" {
			a.h.Log.Error("the audit files cannot be written; another try follows", "error", err)
		}
	}

	all := slices.SortedFunc(maps.Values(a.index.Files), func(f, g File) int { return strings.Compare(f.Name, g.Name) })
	a.published.Store(&published{status: st, files: all, from: a.index.From})
}

func (a *Archive) faults() (list []FileFault) {
	for name, seen := range a.seen {
		if isDamage(seen.problem) {
			_, replaced := a.index.Files[strings.TrimSuffix(name, asideSuffix)]
			list = append(list, FileFault{File: name, Damage: seen.problem.Error(), Replaced: replaced})
		}
	}
	for name := range a.index.Deleted {
		_, replaced := a.index.Files[name]
		list = append(list, FileFault{File: name, Replaced: replaced})
	}
	slices.SortFunc(list, func(f, g FileFault) int { return strings.Compare(f.File, g.File) })
	return list
}
