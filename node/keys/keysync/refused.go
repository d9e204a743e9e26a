// This file audits packages that are refused before their import. Such a package changes nothing, but it may be forged. The audit log
// therefore records it, with a rate limit so that uploads cannot fill the log.

package keysync

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

const (
	refusedOnce       = 24 * time.Hour // one entry for the same package, reason and user
	refusedSpan       = time.Hour      // one user gets at most maxRefusalEntries entries in this time
	maxRefusalEntries = 20
)

// refusalKey identifies a refusal by user, package and reason.
type refusalKey struct {
	actor  model.Actor
	digest string // of the package's header, or of the whole file if that cannot be read
	kind   syncpkg.Kind
}

// refusalLimiter limits the audit entries for refused packages. It is not stored.
type refusalLimiter struct {
	mu      sync.Mutex
	audited map[refusalKey]time.Time
	spans   map[model.Actor]refusalWindow
}

// refusalWindow counts one user's refusals within refusedSpan.
type refusalWindow struct {
	began             time.Time
	audited, unlisted int
}

// auditDecision says whether and how a refusal is audited.
type auditDecision struct {
	entry  bool
	last   bool // the user's last entry in this window
	before int  // the user's refusals without an entry in the previous window
}

// add counts a refusal and applies the rate limit. An entry for each of 10,000 files would push all others out of the log.
func (r *refusalLimiter) add(p refusalKey, now time.Time) auditDecision {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.audited, func(_ refusalKey, at time.Time) bool { return now.Sub(at) >= refusedOnce })
	if _, known := r.audited[p]; known {
		return auditDecision{}
	}

	var l auditDecision
	s, begun := r.spans[p.actor]
	if !begun || now.Sub(s.began) >= refusedSpan {
		l.before = s.unlisted
		s = refusalWindow{began: now}
	}

	if s.audited == maxRefusalEntries {
		s.unlisted++
	} else {
		s.audited++
		l.entry = true
		l.last = s.audited == maxRefusalEntries
		r.audited[p] = now
	}

	r.spans[p.actor] = s
	return l
}

// auditRefusal audits a refused package, if err is a verification error. For a file without a head it logs neither content nor
// digest: the file may be anything, including a code that was uploaded by mistake.
func (y *Files) auditRefusal(ctx context.Context, actor model.Actor, how string, head *syncpkg.Head, digest string, err error) {
	kind, verdict := errors.AsType[syncpkg.Kind](err)
	if !verdict {
		return
	}

	object := "package"
	detail := fmt.Sprintf("%s: the head cannot be read (%s)", how, kind)
	if head != nil {
		digest = head.Digest()
		object = "package/" + head.Header.ID
		detail = fmt.Sprintf("%s, SHA-256 of the header %s: %v", how, digest, err)
	}

	l := y.refusals.add(refusalKey{actor, digest, kind}, time.Now())
	if !l.entry {
		return
	}
	if l.before > 0 {
		detail = fmt.Sprintf("%s refused before it have no entry; %s", acts.Plural(l.before, "package"), detail)
	}
	if l.last {
		detail = "the last within an hour that gets an entry; " + detail
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second) // even if the caller has gone
	defer cancel()
	y.h.Acts.Note(ctx, actor, model.NotePackageRefused, object, model.Refused, detail)
}

// auditRefusedUpload is auditRefusal for an upload.
func (y *Files) auditRefusedUpload(ctx context.Context, actor model.Actor, f *os.File, digest string, err error) {
	var head *syncpkg.Head
	if _, seek := f.Seek(0, io.SeekStart); seek == nil {
		head, _ = syncpkg.ReadHead(bufio.NewReader(f))
	}
	y.auditRefusal(ctx, actor, "brought", head, digest, err)
}

// auditRefusedStored is auditRefusal for a stored package, unless this node has already imported it.
func (y *Files) auditRefusedStored(ctx context.Context, actor model.Actor, how string, s coverage.Staged, err error) {
	if _, imported := y.h.State().Packages[s.Header.ID].Receipts[y.h.Name()]; imported {
		return
	}
	f, opened := y.File(s)
	if opened != nil {
		return
	}
	defer f.Close()
	if head, unread := syncpkg.ReadHead(bufio.NewReader(f)); unread == nil {
		y.auditRefusal(ctx, actor, how, head, s.SHA256, err)
	}
}
