// This file copies the node's archive of the audit log to the destinations of backups. A backup has only the audit entries of the
// replicated state, so each file of the archive is stored once beside the backups. The name of a copy ends with its digest, so the
// listing is all that a node needs to know about the copies.

package backups

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/base/acts"
)

// An AuditArchive has the files of the audit log.
type AuditArchive interface {
	Files() []audit.File
	Read(audit.File) ([]byte, error)
	Status() audit.ArchiveStatus
}

const (
	auditVerifyInterval = 7 * 24 * time.Hour // between two readings of a copy
	digestDigits        = 16
)

// auditCopies is what a node knows about the copies at a target.
type auditCopies struct {
	busy   chan struct{}        // a lock for the field read, held until the destination has answered
	read   map[string]auditCopy // by name
	status audit.ArchiveCopies  // guarded by Backups.mu
}

type auditCopy struct {
	size   int64
	read   time.Time
	intact bool
}

// fileStore holds the operations of a Destination on files of any name.
type fileStore interface {
	testable
	open(ctx context.Context, name string) (io.ReadCloser, error)
}

var _ = []fileStore{inDirectory{}, new(objectStore), new(sftpServer)}

// AuditCopies tells how far each destination has the files of the audit log.
func (b *Backups) AuditCopies() (list []audit.ArchiveCopies) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range b.active() {
		if t.audit.status.Destination != "" {
			list = append(list, t.audit.status)
		}
	}
	return list
}

// storeAudit stores the files of the audit log that a target lacks.
func (b *Backups) storeAudit(ctx context.Context, t *target) {
	public := b.h.State().Backup.Code.Public
	dest, ok := t.Destination.(fileStore)
	if !ok || t.retired || len(public) == 0 || b.deps.Audit == nil || len(b.deps.Audit.Files()) == 0 {
		b.setAuditCopies(t, audit.ArchiveCopies{})
		return
	}

	limited, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	stored := make(chan int, 1)
	err := within(limited, t.Destination, func() error {
		select {
		case t.audit.busy <- struct{}{}:
			defer func() { <-t.audit.busy }()
		case <-limited.Done():
			return limited.Err()
		}
		n, err := b.copyAudit(limited, t, dest, public)
		stored <- n
		return err
	})

	if ctx.Err() != nil {
		return
	}

	status := audit.ArchiveCopies{Destination: t.Name}
	if len(stored) > 0 {
		status.Files = <-stored
	}
	if err != nil {
		status.Error = acts.Line(err.Error())
	}
	b.setAuditCopies(t, status)
}

func (b *Backups) setAuditCopies(t *target, status audit.ArchiveCopies) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if status.Error != "" && t.audit.status.Error == "" {
		b.h.Log.Error("the audit files are not stored with the backups", "destination", t.Name, "error", status.Error)
	}
	t.audit.status = status
}

// copyAudit stores the audit files of which a target has no intact copy, and returns how many the target has afterwards.
func (b *Backups) copyAudit(ctx context.Context, t *target, dest fileStore, public []byte) (stored int, failed error) {
	if err := dest.reach(ctx); err != nil {
		return 0, err
	}

	prefix := backup.FilePrefix(b.h.State().Cluster.Name, b.h.Name()) + "audit-"
	found, err := dest.find(ctx, prefix)
	if err != nil {
		return 0, err
	}

	found = slices.DeleteFunc(found, func(e entry) bool {
		if _, ours := lastInCopy(e.name, prefix); ours && strings.HasSuffix(e.name, partSuffix) { // an upload that was interrupted
			dest.discard(ctx, e.name)
		}
		return !strings.HasSuffix(e.name, backup.AuditSuffix)
	})

	files := b.deps.Audit.Files()
	for _, f := range files {
		stem := fmt.Sprintf("%s%s-%.8s-", prefix, strings.TrimSuffix(f.Name, audit.FileSuffix), backup.Digest(public))
		if !slices.ContainsFunc(found, func(e entry) bool { return strings.HasPrefix(e.name, stem) && b.intactCopy(ctx, t, dest, e) }) {
			content, err := b.deps.Audit.Read(f)
			if err != nil { // that says nothing about the other files
				failed = cmp.Or(failed, err)
				continue
			}
			if err := t.storeCopy(ctx, dest, stem, content, public); err != nil {
				return stored, err
			}
		}
		stored++
	}

	if t.builtIn {
		b.pruneCopies(ctx, dest, prefix, found, files)
	}
	return stored, failed
}

// lastInCopy returns the number of the last audit entry in a copy, from the copy's name. ok is false for other files, including those
// of another node whose name happens to begin with prefix.
func lastInCopy(name, prefix string) (last uint64, ok bool) {
	var first uint64
	_, err := fmt.Sscanf(strings.TrimPrefix(name, prefix), "%12d-%12d-", &first, &last)
	return last, err == nil && last-first+1 == audit.EntriesPerFile
}

// storeCopy encrypts an audit file for the recovery code, and stores it under stem followed by its digest.
func (t *target) storeCopy(ctx context.Context, dest fileStore, stem string, content, public []byte) error {
	sealed, err := backup.SealAudit(content, public)
	if err != nil {
		return err
	}
	name := stem + copySuffix(sealed)
	size := int64(len(sealed))
	if err := dest.store(ctx, name, bytes.NewReader(sealed), size); err != nil {
		return err
	}
	t.audit.read[name] = auditCopy{size, time.Now(), true}
	return nil
}

func copySuffix(sealed []byte) string {
	return backup.Digest(sealed)[:digestDigits] + backup.AuditSuffix
}

// intactCopy reports whether a copy had the digest in its name when it was last read.
func (b *Backups) intactCopy(ctx context.Context, t *target, dest fileStore, e entry) bool {
	if c, known := t.audit.read[e.name]; known && c.size == e.size && time.Since(c.read) < auditVerifyInterval {
		return c.intact
	}

	var sealed []byte
	in, err := dest.open(ctx, e.name)
	if err == nil {
		sealed, err = io.ReadAll(io.LimitReader(in, 2*audit.MaxFile))
		in.Close()
	}
	if err != nil {
		b.h.Log.Warn("a stored audit file cannot be read, and does not count", "destination", t.Name, "file", e.name, "error", err)
		return false
	}

	intact := strings.HasSuffix(e.name, copySuffix(sealed))
	if !intact {
		b.h.Log.Error("a stored audit file is damaged, and does not count", "destination", t.Name, "file", e.name)
	}
	t.audit.read[e.name] = auditCopy{e.size, time.Now(), intact}
	return intact
}

// pruneCopies applies the retention of the archive to the built-in destination, which is on the same disk.
func (b *Backups) pruneCopies(ctx context.Context, dest fileStore, prefix string, found []entry, files []audit.File) {
	st := b.deps.Audit.Status()
	if st.Earlier != audit.EarlierRemoved {
		return
	}
	for _, e := range found {
		last, ok := lastInCopy(e.name, prefix)
		kept := slices.ContainsFunc(files, func(f audit.File) bool { return strings.Contains(e.name, strings.TrimSuffix(f.Name, audit.FileSuffix)) })
		if ok && last < st.First && !kept {
			dest.discard(ctx, e.name)
		}
	}
}
