// Package inventory tracks the keys on this node's tokens: it scans them periodically, reports changes to the cluster,
// and renames and removes keys on request.
package inventory

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/coverage/keycache"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// Keys maintains this node's key inventory, and answers queries about the keys of all nodes.
type Keys struct {
	h     *acts.Host
	slots Slots
	seen  func(node string) acts.Seen
	wake  chan struct{}

	Saw func(slot string, o hsm.Objects) // called with a token's content whenever it changed; set before Watch

	Changed func(slot, what string) // called when a user has renamed a key here
	// Carried returns the purpose that a key had in a history which the node has given up. It may be nil.
	Carried func(slot, fingerprint string) string

	mu    sync.Mutex
	scans map[string]*slotScan // by slot label

	intended map[string]intention // the purposes of keys that were just created, by fingerprint

	types sync.Map // see ExpectType

	waiters atomic.Int32 // the number of requests that wait in AllReady

	history  scanHistory
	followed *followedKeys
	marks    *marks

	atStart map[string]model.Inventory // by slot: this node's keys in the state with which it has started, which may be that of a snapshot
}

// Slots are the slots of this node.
type Slots interface {
	Active() []string // the labels of the open slots
	Token(slot string) (*hsm.Token, error)
	Module(slot string) (*hsm.Module, error)
	LostReceiver(slot string) // another program has removed the key that receives packages
	MayRename(ctx context.Context, slot string) error
}

// A slotScan holds the last known content of a token, and the state of scanning it.
type slotScan struct {
	wake    chan struct{}
	written chan struct{} // signals a write to the module's files
	polled  chan struct{} // signals that a poll has found a reason for a scan
	scanMu  sync.Mutex    // serializes scans, so that an older result is never reported after a newer one

	serial     string
	protocol   int // the cluster's protocol when the token was listed
	generation uint64
	epoch      uint64 // the epoch of the module's worker process
	held       map[string]model.Held
	formerly   formerFingerprints
	ofDevice   deviceKeys
	wipe       wipeWatch
	rollback   rollbackWatch
	undecided  map[string]bool // keys whose certificates do not say what they are for
	loose      int
	under      bool            // the token exports keys only under the owner's wrapping key
	unproved   map[string]bool // if under is set: the keys that cannot sign a proof, and so cannot be exported
	settled    bool            // the cluster knows the whole result of the last scan
	withheld   bool            // a new key is not reported until the one that it replaces counts as gone
	agreed     bool            // a report has found no difference under this protocol; see state.State.ReportAgain
	memo       keyforms.Memo
	comparison keycache.Comparison

	module atomic.Pointer[hsm.Module] // of the last scan
	large  atomic.Bool                // see hsm.Objects
	listed atomic.Pointer[listing]    // for readers that do not wait for scanMu; nil where the token does not store its certificates

	kept         map[string]model.CertificateRecord // the cluster's certificates that were added to the listing; nil if the token stores its own
	certificates []hsm.Certificate
	changes      map[string]change // by fingerprint; nil until they are loaded

	data     map[string]model.Datum
	keyless  keyless
	gaps     gaps
	noData   bool // the module stores no data objects
	receives bool // the token has a transport key
	lost     bool // the transport key is gone, and Slots.LostReceiver has not been called yet

	// These are guarded by Keys.mu.
	followed bool          // scanLoop is running for the slot
	cost     time.Duration // of a round that finds nothing new
	begun    time.Time     // when the running scan began
	unlisted int           // the number of keys beyond the cluster's limit

	// So are these, which polls.go uses.
	pollBegun time.Time // when the running poll began
	rescan    time.Time // when a scan is due even if polls find nothing
	changed   time.Time // when a scan last found a change
}

// New returns the inventory of a node. Scans begin once Watch runs.
func New(h *acts.Host, slots Slots, seen func(node string) acts.Seen) *Keys {
	followed, err := readFollowedKeys(h.Store)
	if err != nil {
		h.Log.Error("what is remembered of keys that follow other nodes cannot be read", "error", err)
	}
	return &Keys{Changed: func(string, string) {}, h: h, slots: slots, seen: seen, wake: make(chan struct{}, 1), scans: map[string]*slotScan{},
		intended: map[string]intention{}, history: newScanHistory(), followed: followed, marks: newMarks(h), atStart: inventoriesOf(h.State(), h.Name())}
}

// scanOf returns the scan of a slot, and creates it if there is none. The caller holds mu.
func (k *Keys) scanOf(label string) *slotScan {
	s := k.scans[label]
	if s == nil {
		s = &slotScan{wake: make(chan struct{}, 1), written: make(chan struct{}, 1), polled: make(chan struct{}, 1)}
		k.scans[label] = s
	}
	return s
}

// Look scans a slot now, and returns once the cluster has the result.
func (k *Keys) Look(ctx context.Context, label string) error {
	return k.lookAfter(ctx, label, func(t *hsm.Token) (hsm.Objects, error) { return t.Scan(ctx, 0, hsm.ScanAll) })
}

// Report is like Look, for use after this node has changed the token. On a large token or a network HSM it compares only the latest
// objects: old objects that other programs have renamed are found by the next round.
func (k *Keys) Report(ctx context.Context, label string) error { return k.lookAfter(ctx, label, nil) }

// lookAfter scans a slot. On a large token, it first calls compare, if there is one, while other scans continue.
func (k *Keys) lookAfter(ctx context.Context, label string, compare func(*hsm.Token) (hsm.Objects, error)) error {
	k.mu.Lock()
	s := k.scanOf(label)
	k.mu.Unlock()

	depth := hsm.ScanRecent
	switch token, err := k.slots.Token(label); {
	case compare == nil:
	case err != nil || !s.large.Load():
		depth = hsm.ScanAll
	default:
		if _, err := compare(token); err != nil {
			return err
		}
	}

	o, err := k.scanSlot(ctx, label, s, depth, 0)
	if err == nil && o.withheld {
		time.Sleep(goneAfter)
		_, err = k.scanSlot(ctx, label, s, depth, 0)
	}
	return err
}

// scanSlot scans a slot and reports to the cluster. depth and limit are those of hsm.Token.ScanWithin.
func (k *Keys) scanSlot(ctx context.Context, label string, s *slotScan, depth hsm.Depth, limit time.Duration) (outcome, error) {
	s.scanMu.Lock()
	defer s.scanMu.Unlock()
	k.begin(s, time.Now())
	defer k.begin(s, time.Time{})
	o, err := k.scanLocked(ctx, label, s, depth, limit)
	k.h.Overdue.Tried(acts.DueKeys, label, err)
	return o, err
}

// begin records when the running scan began, for Hanging. A zero time means that none is running.
func (k *Keys) begin(s *slotScan, at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s.begun = at
}

// tokenOf returns the token of a slot, and discards a scan that is no longer valid for it.
func (k *Keys) tokenOf(label string, s *slotScan) (*hsm.Token, error) {
	token, err := k.slots.Token(label)
	if err != nil {
		return nil, err
	}

	s.module.Store(token.Module())
	protocol := k.h.State().Protocol()
	slot := k.h.State().Slots[label]
	under := slot.HasWrappingKey(k.h.Name()) && !coverage.ForBackups(slot.Seats[k.h.Name()])
	if s.serial != token.Serial || s.protocol != protocol || s.under != under { // reports depend on these
		s.serial = token.Serial
		s.protocol = protocol
		s.under = under
		s.generation = 0
		s.held = nil
		s.agreed = false
	}

	return token, nil
}

// scanLocked scans a slot and reports to the cluster. The caller holds s.scanMu.
func (k *Keys) scanLocked(ctx context.Context, label string, s *slotScan, depth hsm.Depth, limit time.Duration) (outcome, error) {
	token, err := k.tokenOf(label, s)
	if err != nil {
		return outcome{}, err
	}
	if s.kept != nil && !maps.EqualFunc(s.kept, k.h.State().CurrentCertificates(label), sameRecord) {
		s.generation = 0
	}

	removals := k.unsettledRemovals(label, s)
	if len(removals) > 0 {
		depth = hsm.ScanAll
		limit = 0
	}

	look := depth
	if depth == hsm.ScanRecent && token.Profile().Networked { // even a hundred round trips take seconds
		look = hsm.ScanFound
	}

	objects, err := token.ScanWithin(ctx, s.generation, look, limit)
	if err != nil {
		return outcome{}, err
	}

	o := outcome{cost: scanCost(objects.Effort), calls: objects.Effort.Calls, changed: !objects.Unchanged, more: objects.More, large: objects.Large}
	s.large.Store(o.large)
	if o.changed {
		k.noteChange(s)
		k.remember(label, s, objects)
	} else if depth == hsm.ScanNames || depth == hsm.ScanAll { // these read all objects anyway
		s.comparison.Reset()
	}

	pending := !s.settled || s.rollback.lateIsDue()
	if o.changed || depth == hsm.ScanNames || depth == hsm.ScanAll || depth == hsm.ScanRecent || (depth == hsm.ScanFound && pending) {
		s.rollback.wake = time.Time{}
		o.again, err = k.publish(ctx, label, s, token)
		s.settled = err == nil && o.again.IsZero()
		o.withheld = s.withheld
	}

	if s.settled && !o.more {
		k.h.Acts.Reported(label)
	}

	o.again = retry.Soonest(retry.Soonest(o.again, objects.Due), s.rollback.wake)
	if err == nil {
		err = k.reportSurvivors(ctx, label, s, removals)
	}
	return o, err
}

func sameRecord(a, b model.CertificateRecord) bool {
	return a.Follows == b.Follows && slices.EqualFunc(a.DER, b.DER, bytes.Equal)
}

// remember stores a new listing in the scan.
func (k *Keys) remember(label string, s *slotScan, objects hsm.Objects) {
	raw := !objects.Unkept.Certificates
	s.kept = nil
	if !raw {
		state := k.h.State()
		s.kept = state.CurrentCertificates(label)
		objects = keyforms.WithKept(objects, state, label)
	}

	s.generation = objects.Generation
	s.certificates = objects.Certificates
	if k.Saw != nil {
		k.Saw(label, objects)
	}

	transport, err := tokens.TransportKeysIn(objects)
	if len(objects.Keys) > 0 && objects.Keys[0].Ref.Epoch != s.epoch {
		s.epoch = objects.Keys[0].Ref.Epoch
		k.history.released(label)
	}

	s.lost = err == nil && len(transport) == 0 && !objects.Incomplete && (s.receives || s.lost)
	s.receives = len(transport) > 0
	s.wipe.transports = transport
	s.rollback.own, _ = ownKey(objects)
	before := s.held

	s.held = s.memo.Held(objects)
	s.comparison.Touch(s.memo.Changed()...)
	s.loose = objects.Loose - objects.Unread // objects that could not be read may well be complete
	s.gaps.note(objects, before, s.held)
	s.listed.Store(nil)
	if raw {
		s.listed.Store(&listing{s.serial, objects, s.memo.CertificateIndex()})
	}

	s.formerly = keyforms.Formerly(objects)
	s.ofDevice = deviceKeysIn(objects)

	s.unproved = map[string]bool{}
	for _, key := range objects.Keys {
		if s.under && !key.SignsProof() {
			s.unproved[keyforms.Fingerprint(key)] = true
		}
	}

	s.undecided = s.memo.CertificateIndex().Undecided()
	s.data = keyforms.HeldData(objects)
	s.noData = objects.Unkept.Data
	s.keyless.found = s.memo.Keyless(objects)
}

// publish reports a scan to the cluster and to the slot, and returns the latest time for the next scan.
func (k *Keys) publish(ctx context.Context, label string, s *slotScan, token *hsm.Token) (time.Time, error) {
	if err := k.confirmMark(ctx, label, s, token); err != nil {
		return time.Time{}, err
	}
	if err := k.proveAbsence(ctx, label, s, token); err != nil {
		return time.Time{}, err
	}

	again, err := k.report(ctx, label, s, token)
	if err == nil {
		err = k.reportData(ctx, label, s)
	}
	if err != nil {
		return again, err
	}
	if s.lost && again.IsZero() { // LostReceiver may close the slot, so the cluster first learns which keys are gone
		s.lost = false
		k.slots.LostReceiver(label)
	}

	if again.IsZero() {
		again = k.markLate(ctx, label, s, token)
	}

	ripe, err := k.reportKeyless(ctx, label, s)
	again = retry.Soonest(again, ripe)
	if err != nil {
		return again, err
	}

	marked, err := k.marks.renewMark(ctx, label, token, s.rollback.current)
	k.h.Overdue.Tried(acts.DueMark, label, err)
	if err := k.reportRevision(ctx, label); err != nil {
		k.h.Log.Warn("the cluster does not know the token's new mark yet", "slot", label, "error", err)
	}
	return retry.Soonest(again, marked), nil
}

// report sends the cluster the differences from its record of this node, and returns the latest time for the next scan.
func (k *Keys) report(ctx context.Context, label string, s *slotScan, token *hsm.Token) (time.Time, error) {
	for {
		again, err := k.reportOnce(ctx, label, s, token)
		if !errors.Is(err, errOldState) {
			return again, err
		}
	}
}

// reportOnce makes one attempt at report.
func (k *Keys) reportOnce(ctx context.Context, label string, s *slotScan, token *hsm.Token) (again time.Time, err error) {
	state := k.h.State()
	now := time.Now()
	if _, ok := state.Slots[label].Seats[k.h.Name()]; !ok {
		return now.Add(scanRetry), nil // the seat is not known yet
	}
	if err := cmp.Or(k.loadChanges(label, s), k.checkRollback(ctx, state, label, s, token)); err != nil {
		return again, err
	}

	held, known := k.unsettled(state, label, s)
	reported := entries.In(state, state.Slots[label], k.h.Now())
	early, later := k.history.early(label, held, known, now)
	found := func(yield func(model.Held) bool) {
		for fp, h := range held {
			if s.gaps.mayHideCertificates(known[fp], h) {
				continue
			}

			h = k.forReport(state, reported, label, s, fp, h, now)
			if !early[fp] && !yield(k.withSize(state, label, h)) {
				return
			}
		}
	}

	var remove []string
	for fp := range known {
		if _, ok := s.held[fp]; !ok && s.gaps.proves(fp) {
			remove = append(remove, fp)
		}
	}

	remove, again = k.history.removed(label, remove, func(fp string) bool { _, ok := s.held[fp]; return ok }, now)
	successors := k.history.successors(label, held, known)
	maps.Copy(early, successors)
	s.withheld = len(successors) > 0
	compare := state.Report
	if s.agreed {
		compare = state.ReportAgain
	}

	reports, unlisted := compare(label, k.h.Name(), found, remove, s.loose)
	s.settle(held, known, reports)
	s.agreed = s.agreed || (len(reports)+len(early) == 0 && len(s.held) == len(known))
	reports, due := s.gaps.report(state, label, k.h.Name(), reports, now)
	again = retry.Soonest(again, due)
	if err := k.markReports(ctx, state, label, s, token, reports, known); err != nil {
		return again, err
	}

	for _, r := range reports {
		if _, err := k.h.Cluster.Apply(ctx, r, k.h.Self()); err != nil {
			return again, err
		}
		if !k.h.State().Lists(k.h.Name(), r) {
			again = now
		}
	}

	k.markIntended(label)
	k.mu.Lock()
	s.unlisted = unlisted
	k.mu.Unlock()
	return retry.Soonest(again, later), k.forgetChanges(label, s)
}

// markReports adds to the reports of a scan what the node knows beyond the listing of the token. known has the keys that the state lists.
func (k *Keys) markReports(ctx context.Context, state *state.State, label string, s *slotScan, token *hsm.Token, reports []*commands.ReportKeys,
	known map[string]model.Held) error {
	s.formerly.markIdentified(reports)
	s.ofDevice.mark(reports)
	k.markWiped(state, label, s, reports)
	if err := k.marks.markDeleted(ctx, state, label, token, reports, s.following); err != nil {
		return err
	}

	k.noteRemovals(label, token, reports)
	err := k.markChanges(ctx, label, s, token, changesIn(reports, known))
	if errors.Is(err, errOldState) {
		return err
	}
	if err != nil {
		return errors.Join(err, k.reportLosses(ctx, reports))
	}
	return k.addRevision(label, reports)
}

// forReport returns the key h, which a scan has found under the fingerprint fp, with its obstacle, history, version and purpose.
func (k *Keys) forReport(state *state.State, reported *entries.Slot, label string, s *slotScan, fp string, h model.Held, now time.Time) model.Held {
	if s.unproved[fp] && h.Obstacle == "" {
		h.Obstacle = coverage.ObstacleNoProof
	}

	h = k.history.held(label, h, now)
	h = k.versioned(state, reported, label, s, h)
	h = k.withPurpose(state, label, h, s.undecided[fp])
	return h
}

// scanOverdue is longer than a scan of 5,000 objects takes on a busy machine. A scan that takes longer is reported as overdue,
// although the module may not count as hung yet.
const scanOverdue = 30 * time.Second

// Hanging returns the slots whose scan or poll has been running for too long without progress.
func (k *Keys) Hanging() (list []acts.Overdue) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for label, s := range k.scans {
		if mod := s.module.Load(); mod != nil && time.Since(mod.Progressed()) < scanOverdue {
			continue
		}
		begun := retry.Soonest(s.begun, s.pollBegun)
		if !begun.IsZero() && time.Since(begun) > scanOverdue {
			list = append(list, acts.Overdue{What: acts.DueKeys, Name: label, Since: begun.UTC(), Why: "its HSM does not answer", Cause: acts.CauseHSM})
		}
	}
	return list
}

// Unlisted counts, by slot, the keys on this node's tokens beyond the cluster's limit.
func (k *Keys) Unlisted() map[string]int {
	k.mu.Lock()
	defer k.mu.Unlock()
	more := map[string]int{}
	for label, s := range k.scans {
		if s.unlisted > 0 {
			more[label] = s.unlisted
		}
	}
	return more
}

// reportData reports changes to this node's data objects, if the slot copies them.
func (k *Keys) reportData(ctx context.Context, label string, s *slotScan) error {
	state := k.h.State()
	me := k.h.Name()
	slot := state.Slots[label]
	if _, seated := slot.Seats[me]; !seated || !slot.Sync.Data || !slot.Takes(me) {
		return nil
	}
	mine := state.Keys[label][me]
	if c := s.gaps.withoutRemovals(keyforms.DataReport(s.data, s.noData, mine), mine.Objects(false)); c != nil {
		c.Slot = label
		return k.h.Apply(ctx, c, k.h.Self())
	}
	return nil
}

// Obstruct remembers that a token refused to wrap a key, so that other nodes send it.
func (k *Keys) Obstruct(slot, fp string, why error) { k.history.obstruct(slot, fp, why, time.Now()) }
