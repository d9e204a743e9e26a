// This file writes the marks that follow a report instead of preceding it: for removed keys, for a token that was put back, and for changes
// that could not get one in time.

package inventory

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/journal"
)

// nextLate returns the earliest time for a late mark. An old copy does not wait after a failure, because no program is followed until its mark.
func (w *rollbackWatch) nextLate() time.Time {
	if w.outdated {
		return w.late.rested
	}
	return w.late.next()
}

// lateIsDue reports whether a late mark has waited long enough.
func (w *rollbackWatch) lateIsDue() bool { return !w.wake.IsZero() && !time.Now().Before(w.wake) }

// noteRemovals asks for a late mark and revision if reports remove a key, because that key may return under another name.
func (k *Keys) noteRemovals(label string, token *hsm.Token, reports []*commands.ReportKeys) {
	if neverMarked(token) || !slices.ContainsFunc(reports, func(r *commands.ReportKeys) bool { return len(r.Remove) > 0 }) {
		return
	}

	last, err := k.marks.of(label)
	if err != nil {
		k.h.Log.Warn("the token gets no new mark for its removed keys", "slot", label, "error", err)
		return
	}
	k.marks.postponeRevision(label, last)
}

// markLate writes a late mark, if one is needed. The cluster must know the result of the last scan, because the names of an old copy would
// count as changes afterwards. While such a copy has no new mark, markLate returns when to scan again. Other marks that wait leave the scan
// settled, and set rollbackWatch.wake.
func (k *Keys) markLate(ctx context.Context, label string, s *slotScan, token *hsm.Token) (again time.Time) {
	w := &s.rollback
	if w.own.Label == "" || !k.watchesRollback(k.h.State(), label, token) || k.marks.removing(label) {
		return again
	}

	last, err := k.marks.of(label)
	if err != nil {
		return time.Now().Add(scanRetry)
	}

	raise := last.Revision < w.revision || (last.Unraised && k.h.Cluster.Status().Quorum)
	if !w.outdated && !raise && !last.Due {
		return again
	}
	if importing, err := journal.Importing(k.h.Store, label); err != nil || importing { // the end of the import triggers a scan
		return again
	}

	if !time.Now().Before(w.nextLate()) {
		took, err := k.writeLate(ctx, label, token, last, w, raise)
		w.late.record(took, err != nil || last.Due)
		if err == nil { // a full HSM is asked again when a scan is due anyway
			w.outdated = false
			return again
		}
		k.h.Log.Warn("the token has got no new mark yet", "slot", label, "error", err)
	}

	if w.outdated {
		return w.nextLate()
	}
	w.wake = w.nextLate()
	return again
}

// writeLate makes one attempt at a late mark, and returns how long that has kept the HSM busy. After a failure, the mark stays due.
func (k *Keys) writeLate(ctx context.Context, label string, token *hsm.Token, last *markedSlot, w *rollbackWatch, raise bool) (time.Duration, error) {
	err := k.marks.setDue(label, last, true) // a failed attempt forgets the mark that an old copy lacks
	if err == nil && raise {
		err = k.raiseRevision(ctx, label, last, w.revision)
	}
	if err != nil {
		return 0, err
	}

	began := time.Now()
	err = k.replaceMark(ctx, label, token, last, w)
	return time.Since(began), err
}
