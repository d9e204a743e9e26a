// This file tells a token that was restored from an old copy from one on which a program has changed names and certificates back. Other
// nodes must follow the program, but not the old copy. So before it reports a change that an old copy would undo, the node writes a new
// mark (see marks.go). A token that shows an earlier or unknown mark was put back: its differences are no changes, and it follows the
// others. For snapshots of a whole machine, see revisions.go.

package inventory

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/ckr"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
)

// A rollbackWatch notices that the token of one slot was put back. It is guarded by slotScan.scanMu.
type rollbackWatch struct {
	own      hsm.Key           // Keyferry's own key in the last listing, whose label has the mark; the zero Key if there is none
	outdated bool              // the token shows an earlier or unknown mark, or the machine has returned to a snapshot
	current  bool              // the token shows the last mark, and is not outdated
	before   model.KeyList     // if outdated: this node's keys at a time that the token has provably reached; see mayTakeBack
	revision uint64            // of this node in the state with which the last scan was compared
	marked   map[string]naming // by fingerprint: the changes of the last report, which need no other mark if that report is repeated
	failures int               // how often in a row the module has exited, hung or had an internal error while it wrote a mark
	compared string            // the outdated mark for which confirmMark has read all objects
	foreign  string            // the mark whose revision the current state lacks; see adoptLater
	late     markPace          // of markLate
	wake     time.Time         // when a scan is needed for a late mark that waits; zero if none is
}

// A naming is what an old copy would take back of a key.
type naming struct {
	id     string
	label  string
	certs  model.Certs
	stored string
}

func namingOf(h model.Held) naming { return naming{h.ID, h.Label, h.Certs, h.Stored} }

// watchesRollback reports whether the marks on this node's token can reveal an old copy that other nodes would follow. They cannot if other
// nodes write to the same token. words.UnmarkedTokens names these tokens, and those of neverMarked, to people.
func (k *Keys) watchesRollback(state *state.State, label string, token *hsm.Token) bool {
	slot := state.Slots[label]
	return len(slot.Seats) > 1 && len(coverage.SameTokens(slot)[k.h.Name()]) == 0 && !neverMarked(token)
}

// neverMarked reports whether a device copies keys under its own wrapping key. It restores them one by one, without the mark.
func neverMarked(token *hsm.Token) bool { return token.Profile().Family != "" }

// confirmMark completes the listing of a polled or large token. That is compared a few objects at a time, so an old name may be found long
// before the old mark, or the mark long before the names. So the mark is read again before new names or certificates are reported, and all
// objects are read if it is not the last one. The caller holds s.scanMu.
func (k *Keys) confirmMark(ctx context.Context, label string, s *slotScan, token *hsm.Token) error {
	w := &s.rollback
	state := k.h.State()
	piecewise := token.Module().CallBudget() > 0 || s.large.Load()
	if !piecewise || w.own.Label == "" || !k.watchesRollback(state, label, token) {
		return nil
	}

	last, err := k.marks.of(label)
	if err != nil || last.Text == "" || last.Serial != token.Serial {
		return err
	}
	if last.on(token, w.own) {
		w.compared = ""
		if !anyChanged(k.unsettled(state, label, s)) {
			return nil
		}
	}
	if w.compared == w.own.Label {
		return nil
	}

	objects, err := last.reread(ctx, token, []hsm.Ref{w.own.Ref})
	if err != nil {
		return fmt.Errorf("checking that the token is no old copy: %w", err)
	}
	if objects.Generation != s.generation {
		k.remember(label, s, objects)
	}
	if !last.on(token, w.own) {
		w.compared = w.own.Label
	}
	return nil
}

// anyChanged reports whether a key has other names or certificates on the token than in the cluster's list.
func anyChanged(found, known map[string]model.Held) bool {
	for fp, h := range found {
		was, listed := known[fp]
		if listed && namingOf(h) != namingOf(was) {
			return true
		}
	}
	return false
}

// checkRollback compares the mark in the last listing with the one that this node has written last, and the node's revision with the state's.
func (k *Keys) checkRollback(ctx context.Context, state *state.State, label string, s *slotScan, token *hsm.Token) error {
	w := &s.rollback
	w.outdated = false
	w.current = false
	w.before = model.KeyList{}
	w.revision = state.Keys[label][k.h.Name()].Revision
	if w.own.Label == "" || !k.watchesRollback(state, label, token) {
		return nil
	}

	last, err := k.marks.of(label)
	if err == nil {
		err = k.adoptLater(ctx, label, token, last, w)
	}
	if err != nil {
		return fmt.Errorf("comparing the token's mark with the last one: %w", err)
	}

	marked := last.Text != "" && last.Serial == token.Serial
	forgotten := last.Revision < w.revision
	w.current = marked && !forgotten && last.on(token, w.own)
	w.outdated = forgotten || (marked && !w.current)

	start := k.atStart[label]
	if forgotten && start.Revision <= last.Revision && last.reachedBy(token, w.own, w.revision, state.Era()) {
		w.before = start.List()
	}
	return nil
}

// mayTakeBack reports whether a difference between the token and known, the cluster's record of a key, may be due to an old copy. It cannot
// be if that record has not changed since a time that the token has reached.
func (w *rollbackWatch) mayTakeBack(known model.Held) bool {
	was, listed := w.before.Lookup(known.Fingerprint)
	unchanged := listed && was.Entry == known.Entry && was.Since.Equal(known.Since) && was.CertsSince.Equal(known.CertsSince)
	return w.outdated && !unchanged
}

// changesIn returns the changes in reports that other nodes would take back with an old copy: a new name, or another certificate.
// The loss of a first certificate is only a deletion, which they do not follow without proof.
func changesIn(reports []*commands.ReportKeys, known map[string]model.Held) map[string]naming {
	changes := map[string]naming{}
	for _, r := range reports {
		for _, h := range r.Put {
			was, listed := known[h.Fingerprint]
			renamed := h.ID != was.ID || h.Label != was.Label
			recertified := was.Certs != "" && (h.Certs != was.Certs || h.Stored != was.Stored)
			if listed && (renamed || recertified) {
				changes[h.Fingerprint] = namingOf(h)
			}
		}
	}
	return changes
}

// maxMarkFailures ends the attempts at a mark, because a module that always fails there would otherwise never report a key again.
const maxMarkFailures = 3

// mayRetry counts a failure of the module, and reports whether the mark is worth another attempt. A refusal of the label is not.
func (w *rollbackWatch) mayRetry(cause error) bool {
	e, ofHSM := errors.AsType[*hsm.Error](cause)
	if !tokens.Interrupted(cause) && (!ofHSM || e.RV != ckr.DeviceError) {
		return false
	}

	w.failures++
	return w.failures < maxMarkFailures
}

// markChanges writes a new mark and revision before changes are reported. If they came afterwards, a node that stopped in between would
// not recognize a copy from before the changes. A mark that cannot be written now is left to markLate.
func (k *Keys) markChanges(ctx context.Context, label string, s *slotScan, token *hsm.Token, changes map[string]naming) error {
	w := &s.rollback
	if len(changes) == 0 || neverMarked(token) || maps.Equal(changes, w.marked) {
		w.marked = changes
		return nil
	}

	last, err := k.marks.of(label)
	if err != nil {
		return err
	}
	if w.outdated {
		w.marked = nil
		k.marks.postponeRevision(label, last)
		return nil
	}

	err = k.raiseRevision(ctx, label, last, w.revision)
	if errors.Is(err, errOldState) {
		return err
	}
	if w.own.Label == "" || !k.watchesRollback(k.h.State(), label, token) { // the mark comes later, so the revision may too
		w.marked = nil
		if err != nil {
			k.marks.postponeRevision(label, last)
		}
		return nil
	}
	if err != nil {
		return err
	}

	if err := k.replaceMark(ctx, label, token, last, w); err != nil {
		return fmt.Errorf("marking the token before its changes are reported: %w", err)
	}

	w.marked = changes
	return nil
}

// reportLosses reports only the keys that are gone, while the other changes wait for their mark. The cluster would otherwise count on
// copies that no longer exist. Without a majority, a report would only delay the scan.
func (k *Keys) reportLosses(ctx context.Context, reports []*commands.ReportKeys) error {
	for _, r := range reports {
		losses := lossesIn(r)
		if len(losses.Remove) == 0 || !k.h.Cluster.Status().Quorum {
			continue
		}
		if err := k.h.Apply(ctx, losses, k.h.Self()); err != nil {
			return fmt.Errorf("reporting the keys that are gone: %w", err)
		}
	}
	return nil
}

// lossesIn returns the part of a report that says which keys are no longer on the token, and why.
func lossesIn(r *commands.ReportKeys) *commands.ReportKeys {
	losses := &commands.ReportKeys{Slot: r.Slot}
	for _, fp := range r.Remove {
		if slices.Contains(r.Identified, fp) || slices.Contains(r.OfDevice, fp) {
			continue
		}

		losses.Remove = append(losses.Remove, fp)
		if slices.Contains(r.Deleted, fp) {
			losses.Deleted = append(losses.Deleted, fp)
		}
		if slices.Contains(r.Wiped, fp) {
			losses.Wiped = append(losses.Wiped, fp)
		}
	}
	return losses
}

// replaceMark writes a new mark. It is no error if the token cannot keep one, because that token must still report its changes.
func (k *Keys) replaceMark(ctx context.Context, label string, token *hsm.Token, last *markedSlot, w *rollbackWatch) error {
	own, err := k.marks.replace(ctx, label, token, last, w.own, w.current)
	if err == nil {
		w.own = own
		w.current = true
	}
	if errors.Is(err, errKeepsNoMark) && !w.mayRetry(err) {
		err = k.noteUnmarked(label, last, err)
	}
	if err == nil {
		w.failures = 0
	}
	return err
}

// noteUnmarked logs why a token has got no new mark. If the cause can pass, the mark stays due. Otherwise the token is not asked again
// before the next change.
func (k *Keys) noteUnmarked(label string, last *markedSlot, cause error) error {
	k.h.Log.Warn("if this token is restored from an old copy, other nodes may take its names and certificates", "slot", label, "error", cause)
	e, ofHSM := errors.AsType[*hsm.Error](cause)
	passes := ofHSM && (e.Code == hsm.DiskFull || hsm.Transient(e.RV))
	return k.marks.setDue(label, last, passes)
}
