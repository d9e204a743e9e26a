package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// An Archive keeps the audit log of a node in signed files, because the replicated state has only the newest entries.
type Archive struct {
	// Copies, if set, tells how far the destinations of backups have the files.
	Copies func() []ArchiveCopies

	h       *acts.Host
	keys    Keys
	peers   Peers
	dir     string
	perFile uint64

	retention atomic.Pointer[Retention]
	published atomic.Pointer[published]
	wake      chan struct{}

	busy      chan struct{} // a lock that guards the fields below and the directory; a channel, so that waiting can be canceled
	index     index
	saved     []byte              // the index as it is in the store
	seen      map[string]sighting // by file name
	upgraded  bool                // the node was a member before it had an archive
	verified  time.Time           // when all files were last read
	searching time.Time           // since when entries are missing

	pruneErr    error // of the last attempt that failed
	pruneFailed time.Time
}

// published is the result of the last update, for readers that must not wait for a disk or another node.
type published struct {
	status ArchiveStatus
	files  []File
	from   uint64 // see index
}

// Peers are the other nodes.
type Peers interface {
	Answers(node string) bool
	Get(ctx context.Context, node, path string, read func(io.Reader) error) error
}

const (
	// EntriesPerFile is the number of entries that the state drops at a time. So the state always begins where a file ends,
	// and the files of all nodes have the same ranges. It is part of the format.
	EntriesPerFile = 10_000

	updateEvery = 10 * time.Second
	verifyEvery = 24 * time.Hour
	searchTime  = 30 * time.Second // for the other nodes to answer, before missing entries are reported
)

// NewArchive returns the archive in dir. It touches no file, so that a damaged one cannot prevent a start.
func NewArchive(h *acts.Host, keys Keys, peers Peers, dir string, r Retention) *Archive {
	a := &Archive{h: h, keys: keys, peers: peers, dir: dir, perFile: EntriesPerFile,
		wake: make(chan struct{}, 1), busy: make(chan struct{}, 1), seen: map[string]sighting{}}
	a.retention.Store(&r)
	a.loadIndex()
	a.published.Store(&published{status: ArchiveStatus{Directory: dir}, from: a.index.From})
	return a
}

// Watch writes each file as soon as its last entry exists, and keeps the archive complete.
func (a *Archive) Watch(ctx context.Context) {
	tick := time.NewTicker(updateEvery)
	defer tick.Stop()
	for {
		s, changed := a.h.Cluster.Watch()
		a.locked(ctx, func() error {
			a.update(ctx, time.Since(a.verified) > verifyEvery)
			return nil
		})

		for due := false; !due; {
			select {
			case <-changed:
				var next *state.State
				next, changed = a.h.Cluster.Watch()
				due = len(s.Audit) == 0 || lastEntry(next).Seq/a.perFile != lastEntry(s).Seq/a.perFile
			case <-tick.C:
				due = true
			case <-a.wake:
				due = true
			case <-ctx.Done():
				return
			}
		}
	}
}

// locked runs f while nothing else uses the archive.
func (a *Archive) locked(ctx context.Context, f func() error) error {
	select {
	case a.busy <- struct{}{}:
		defer func() { <-a.busy }()
		return f()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// update brings the files in line with the state, and returns that state. With thorough, it reads every file, and also asks
// for entries that it does not expect anybody to have. The caller has the lock.
func (a *Archive) update(ctx context.Context, thorough bool) *state.State {
	s := a.h.State()
	if len(s.Audit) == 0 { // the node has yet to get the state
		return s
	}
	if a.index.Cluster != s.Cluster.ID {
		a.index = index{Cluster: s.Cluster.ID, Files: map[string]File{}}
		clear(a.seen)
	}

	a.findStart(ctx, s)
	err := a.scan(s, thorough)
	if err == nil {
		err = cmp.Or(a.writeFiles(ctx, s), a.fetchFiles(ctx, s, thorough))
	}
	if err == nil {
		a.index.extend(a.index.chain(s).first)
		err = a.prune(ctx, s)
	}

	err = cmp.Or(err, a.saveIndex())
	if ctx.Err() == nil {
		a.publish(s, err)
	}
	return s
}

// writeFiles writes the files for which s has all entries.
func (a *Archive) writeFiles(ctx context.Context, s *state.State) error {
	oldest := s.Audit[0].Seq
	// last is the final entry of a file, a multiple of perFile. The first such file is the one that begins at or after oldest.
	for last := ((oldest+a.perFile-2)/a.perFile + 1) * a.perFile; last <= lastEntry(s).Seq; last += a.perFile {
		entries := s.Audit[last+1-a.perFile-oldest : last+1-oldest]
		if _, there := a.index.Files[a.nameOf(last, entries[len(entries)-1].Hash)]; there {
			continue
		}
		if err := a.writeFile(ctx, s, entries); err != nil {
			return fmt.Errorf("%s not in a file: %w", EntriesAre(entries[0].Seq, last), err)
		}
	}
	return nil
}

func (a *Archive) writeFile(ctx context.Context, s *state.State, entries []model.Entry) error {
	content, err := a.encode(ctx, s, entries)
	if err != nil {
		return err
	}
	f, err := a.inspect(s, content)
	if err != nil {
		return fmt.Errorf("the new file is not valid: %w", err)
	}
	return a.add(f, content)
}

// Import adds a file of the archive of any node, such as one from a backup.
func (a *Archive) Import(ctx context.Context, caller callers.Caller, from io.Reader) (f File, err error) {
	if err := state.Authorize(a.h.State(), caller.Actor, a.h.Name(), model.MayManageNodes, ""); err != nil {
		return f, err
	}

	content, err := readContent(from)
	if err == nil {
		f, err = a.inspect(a.h.State(), content)
	}
	if err != nil {
		return f, acts.Refuse("the file was not imported: %w", err)
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: "audit.import", Object: "node/" + a.h.Name(), Detail: f.Name}
	return f, a.locked(ctx, func() error {
		a.update(ctx, false)
		if _, there := a.index.Files[f.Name]; there {
			return nil
		}
		defer a.update(ctx, false)
		return a.h.Acts.DoLocally(ctx, act, func() error {
			if err := a.add(f, content); err != nil {
				return acts.Refuse("the file was not imported: %w", err)
			}
			return nil
		})
	})
}

// AcceptGap records that the missing entries up to last are lost. The exports of this node then begin after them. No file is
// deleted, and the entries count again if their files are found.
func (a *Archive) AcceptGap(ctx context.Context, caller callers.Caller, last uint64) error {
	return a.locked(ctx, func() error {
		a.update(ctx, true)
		st := a.published.Load().status
		if st.MissingTo == 0 || st.MissingTo != last {
			return acts.Refuse("no gap in the audit files of %s ends with entry %d: see \"keyferry audit status\"", a.h.Name(), last)
		}
		act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: "audit.accept-gap", Object: "node/" + a.h.Name(),
			Detail: fmt.Sprintf("%s missing; exports of this node begin with entry %d", EntriesAre(st.MissingFrom, last), last+1)}
		defer a.update(ctx, false)
		return a.h.Acts.DoLocally(ctx, act, func() error { return a.beginWith(last+1, EarlierLost) })
	})
}

// Files returns the intact files, the oldest first. It includes those that are not part of the current log.
func (a *Archive) Files() []File { return a.published.Load().files }

// Read returns the content of one of Files, unless it has changed.
func (a *Archive) Read(f File) ([]byte, error) {
	content, err := a.readFile(f.Name)
	if err == nil && digest(content) != f.SHA256 {
		err = errors.New("it was changed")
	}
	if err != nil {
		return nil, fmt.Errorf("the audit file %s: %w", f.Name, err)
	}
	return content, nil
}
