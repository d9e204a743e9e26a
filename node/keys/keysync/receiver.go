// This file is the receiving side of automatic copies. It downloads the packages that are recorded for this node, imports them, and
// gives up those that it cannot get or accept.

package keysync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/journal"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
)

// PackagePath is the route at which nodes serve packages. The SHA-256 of the file follows it.
const PackagePath = "/node/v1/package/"

const (
	// fetchLimit bounds one attempt to fetch a file. The next attempt resumes the download.
	fetchLimit = 2 * time.Minute

	// sourceTimeout bounds the wait for an unreachable source when another node could send the keys.
	sourceTimeout = 10 * time.Second

	// maxConcurrentImports bounds the slots that import concurrently. Each import is an act, and the cluster allows 1,000 in progress; with 200
	// nodes this leaves room for users.
	maxConcurrentImports = 4
)

// receiveDue starts to import the packages for this node, oldest first in each slot, and returns when to check again.
func (y *engine) receiveDue(ctx context.Context, s *state.State) (again time.Time) {
	me := y.h.Name()
	now := y.h.Now()
	waiting := map[string][]model.Package{}
	later := func(at time.Time) { again = retry.Soonest(again, at) }

	expected := map[string]bool{} // by backoffKey; forgetParts drops all other downloads
	for _, p := range s.Packages {
		_, done := p.Receipts[me]
		_, refused := p.Refusals[me]
		if !p.Auto || done || refused || !now.Before(p.Expires) || !slices.Contains(p.Receivers, me) {
			continue
		}

		expected[backoffKey(p)] = true
		slot := s.Slots[p.Slot]
		if !slot.Sync.ByItself() || !slot.Takes(me) || !y.deps.Slots.IsOpen(p.Slot) || (y.deps.Unreported != nil && y.deps.Unreported(p.Slot)) {
			continue
		}

		switch until := y.tasks.pause(backoffKey(p)).until; {
		case time.Now().Before(until):
			later(until)
		case journal.IsOpen(y.h.Store, p.ID): // an import is running, or will resume automatically
			later(time.Now().Add(resumePause))
		case y.othersTurn(s, p):
			later(time.Now().Add(takeoverDelay))
		default:
			waiting[p.Slot] = append(waiting[p.Slot], p)
		}
	}

	y.forgetParts(expected)
	for label, list := range waiting {
		if y.tasks.running("receive/") >= maxConcurrentImports {
			break // the engine wakes up when an import ends
		}
		slices.SortFunc(list, func(a, b model.Package) int {
			return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
		})
		later(y.tasks.begin(y.h.Go, "receive/"+label, func() error { return y.receiveAll(ctx, list) }))
	}

	return again
}

// othersTurn reports whether another node with the same token should import a package first. Concurrent imports would store a key
// twice. The node that comes second finds the key present, and says so in its receipt.
func (y *engine) othersTurn(s *state.State, p model.Package) bool {
	slot := s.Slots[p.Slot]
	me := y.h.Name()
	if y.tasks.tokens[p.Slot] == nil {
		y.tasks.tokens[p.Slot] = new(coverage.KnownTokens)
	}
	return slices.ContainsFunc(y.tasks.tokens[p.Slot].Of(slot)[me], func(other string) bool {
		_, done := p.Receipts[other]
		_, refused := p.Refusals[other]
		return other < me && slices.Contains(p.Receivers, other) && !done && !refused &&
			slot.Takes(other) && slot.Seats[other].State == model.Active && y.deps.Peers.Seen(other).Answers
	})
}

// backoffKey returns the backoff key for the file of a package.
func backoffKey(p model.Package) string { return filePrefix + p.SHA256 }

const filePrefix = "package/"

// forgetParts removes partial downloads that are no longer expected.
func (y *engine) forgetParts(expected map[string]bool) {
	y.tasks.mu.Lock()
	defer y.tasks.mu.Unlock()
	for what := range y.tasks.paused {
		if digest, is := strings.CutPrefix(what, filePrefix); is && !expected[what] {
			delete(y.tasks.paused, what)
			os.Remove(y.files.part(digest))
		}
	}
}

// part returns the path of the partial download of a package.
func (y *Files) part(digest string) string {
	return filepath.Join(y.deps.Dir, "packages", ".part-"+digest)
}

// AnswersAgain retries all downloads immediately, because a node is reachable again.
func (y *engine) AnswersAgain() {
	y.tasks.mu.Lock()
	for what, p := range y.tasks.paused {
		if strings.HasPrefix(what, filePrefix) {
			y.tasks.paused[what] = backoffState{length: p.length}
		}
	}
	y.tasks.mu.Unlock()
	y.tasks.nudge()
}

// receiveAll imports packages. One that fails is retried later and does not block the others.
func (y *engine) receiveAll(ctx context.Context, list []model.Package) error {
	for _, p := range list {
		err := y.receive(ctx, p)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		y.tasks.ended(backoffKey(p), err, maxFetchBackoff)
		if err != nil {
			y.h.Log.Warn("a package that is for this node was not taken", "package", p.ID, "slot", p.Slot, "error", err)
		}
	}
	return nil
}

// checkStillWanted returns an error if the policy or a later decision no longer allows a package.
func checkStillWanted(s *state.State, p model.Package, me string) error {
	slot := s.Slots[p.Slot]
	policy := slot.Sync
	inv := s.Keys[p.Slot][me]
	if !policy.ByItself() {
		return acts.Refuse("the keys of slot %q are no longer copied automatically", p.Slot)
	}

	for _, node := range []string{me, p.Source} {
		if !slot.Takes(node) {
			return acts.Refuse("node %s no longer participates in slot %q", node, p.Slot)
		}
	}

	for _, fp := range p.Keys {
		has := inv.List().Has(fp)
		_, released := inv.Released[fp]
		if _, gone := inv.Gone[fp]; gone {
			return acts.Refuse("key %s was removed on %s in the meantime", acts.Short(fp), me)
		}
		if policy.Mode == model.OnApproval && !has && !released {
			return acts.Refuse("key %s must be released for %s", acts.Short(fp), me)
		}
	}

	return nil
}

// receive fetches and imports a package. It reports a permanent failure to the cluster, so that another package is created.
func (y *engine) receive(ctx context.Context, p model.Package) error {
	if kept, err := store.Get[storedReceipt](y.h.Store, store.Receipts, p.ID); err == nil { // imported, but not recorded yet
		return y.receipts.recordReceipt(ctx, kept)
	}

	// A node whose virtual machine has returned to a snapshot replays the Raft log. It then sees packages before their receipts, and
	// importing them again would bring back old names.
	if y.deps.CatchUp != nil && !y.deps.CatchUp(ctx) {
		return errs.Mark(errs.ErrUnavailable, "this node has not caught up with the cluster yet")
	}
	if _, answered := y.h.State().Packages[p.ID].Receipts[y.h.Name()]; answered {
		return nil
	}
	if err := checkStillWanted(y.h.State(), p, y.h.Name()); err != nil {
		return y.retryOrRefuse(ctx, p, err)
	}

	err := y.transferer.bring(ctx, p)
	if errors.Is(err, errBusy) {
		return err
	}
	if _, told := y.h.State().Packages[p.ID].Receipts[y.h.Name()]; told {
		return nil // the receipt lists the keys that failed
	}
	if err == nil {
		return errs.Mark(errs.ErrUnavailable, "the keys are here, but the cluster does not have the receipt yet")
	}
	return y.retryOrRefuse(ctx, p, err)
}

// bring fetches the file of a package, unless it is here, and imports it.
func (y *engine) bring(ctx context.Context, p model.Package) error {
	s, err := y.files.Get(p.SHA256)
	if err != nil {
		s, err = y.fetch(ctx, p)
	}
	if err != nil {
		return err
	}
	// The receipt would be for the other package, so p would be tried forever.
	if h := s.Header; h.ID != p.ID || h.Source != p.Source || h.Slot != p.Slot {
		return acts.Refuse("the file that node %s has recorded for it is package %s of node %s for slot %q", p.Source, h.ID, h.Source, h.Slot)
	}

	job, err := y.imports.Import(ctx, y.h.Self(), s.SHA256)
	if err != nil {
		return err
	}
	_, err = y.h.Jobs.Wait(ctx, job)
	return err
}

// retryOrRefuse decides whether a package is retried after err, or refused so that another is created.
func (y *engine) retryOrRefuse(ctx context.Context, p model.Package, err error) error {
	if ctx.Err() != nil || journal.IsOpen(y.h.Store, p.ID) {
		return err
	}
	final := acts.IsRefusal(err)
	unreached := errors.Is(err, errUnreachable)
	lost := y.tasks.pause(backoffKey(p)).length >= sourceTimeout // grows with consecutive failures
	if !final && !(lost && (!unreached || y.hasOtherSender(p))) {
		return err
	}
	os.Remove(y.files.part(p.SHA256))
	_, told := y.h.Cluster.Apply(ctx, &commands.RefusePackage{Package: p.ID, Reason: acts.Line(err.Error())}, y.h.Self())
	y.h.Log.Warn("a package is given up for another one", "package", p.ID, "slot", p.Slot, "error", err)
	return told
}

// hasOtherSender reports whether a node other than the source could send a key of p. For keys that are already here, p carries certificates,
// which any holder can send.
func (y *engine) hasOtherSender(p model.Package) bool {
	s := y.h.State()
	me := y.h.Name()
	for node, inv := range s.Keys[p.Slot] {
		slot := s.Slots[p.Slot]
		if node == me || node == p.Source || !s.Trusts(me, node) || !slot.Takes(node) || slot.Seats[node].State != model.Active ||
			!y.deps.Peers.Seen(node).Answers {
			continue
		}
		for _, fp := range p.Keys {
			here := s.Keys[p.Slot][me].List().Has(fp)
			if h, has := inv.List().Lookup(fp); has && (h.Obstacle == "" || here) {
				return true
			}
		}
	}

	return false
}

var (
	errUnreachable = errs.Mark(errs.ErrUnavailable, "no node that answers has the file")
	errBusy        = errs.Mark(errs.ErrUnavailable, "another import into the slot is running")
)

// fetch downloads a package from its source, or else from another receiver, and checks it like an upload.
func (y *engine) fetch(ctx context.Context, p model.Package) (coverage.Staged, error) {
	if p.Size > maxPackageFile {
		return coverage.Staged{}, acts.Refuse("the package is said to have %d bytes, which no package has", p.Size)
	}

	part := y.files.part(p.SHA256)
	nodes := y.fileHolders(p)
	if len(nodes) == 0 {
		return coverage.Staged{}, errUnreachable
	}

	var errs []error
	for _, node := range nodes {
		err := y.fetchFrom(ctx, node, p, part)
		if _, here := errors.AsType[*fs.PathError](err); here { // a local disk error: the partial file only takes space
			os.Remove(part)
			return coverage.Staged{}, fmt.Errorf("the package cannot be stored: %w", err)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}

		f, err := os.Open(part)
		if err != nil {
			return coverage.Staged{}, err
		}

		s, err := y.files.stage(ctx, y.h.Self().Actor, f, p.SHA256)
		f.Close()
		os.Remove(part)
		return s, err
	}

	return coverage.Staged{}, errors.Join(errs...)
}

// fileHolders returns the reachable nodes that may have the file of a package, the source first.
func (y *engine) fileHolders(p model.Package) (nodes []string) {
	if y.deps.Peers.Seen(p.Source).Answers {
		nodes = append(nodes, p.Source)
	}
	for _, node := range p.Receivers {
		if _, has := p.Receipts[node]; has && node != y.h.Name() && y.deps.Peers.Seen(node).Answers {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// fetchFrom downloads the rest of a file from a node. An interrupted download keeps the partial file.
func (y *engine) fetchFrom(ctx context.Context, node string, p model.Package, part string) error {
	f, err := os.OpenFile(part, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()

	have, err := f.Seek(0, io.SeekEnd)
	if err != nil || have == p.Size {
		return err
	}
	if have > p.Size {
		have = 0
	}

	ctx, cancel := context.WithTimeout(ctx, fetchLimit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+node+PackagePath+p.SHA256, nil)
	if err != nil {
		return err
	}
	if have > 0 {
		req.Header.Set("Range", "bytes="+strconv.FormatInt(have, 10)+"-")
	}

	resp, err := y.deps.Peers.Client().Do(req)
	if err != nil {
		return fmt.Errorf("%w: node %s: %w", errUnreachable, node, err)
	}
	defer resp.Body.Close()

	switch resp.StatusCode {
	case http.StatusPartialContent:
	case http.StatusOK:
		have = 0
	case http.StatusServiceUnavailable:
		return fmt.Errorf("%w: node %s is starting", errUnreachable, node)
	default:
		return errs.Mark(errs.ErrUnavailable, "node %s answers %s to the question for package %s", node, resp.Status, p.ID)
	}

	if err := f.Truncate(have); err != nil {
		return err
	}
	if _, err := f.Seek(have, io.SeekStart); err != nil {
		return err
	}

	var n int64
	err = y.h.Write("package fetched", func() (err error) {
		n, err = io.Copy(f, io.LimitReader(resp.Body, p.Size-have))
		return err
	})
	if err == nil && have+n != p.Size {
		err = errs.Mark(errs.ErrUnavailable, "only %d of %d bytes arrived", have+n, p.Size)
	}
	if _, here := errors.AsType[*fs.PathError](err); err == nil || here {
		return err
	}
	if n > 0 { // any progress resets the backoff
		y.tasks.resetBackoff(backoffKey(p))
	}
	return fmt.Errorf("%w: node %s: %w", errUnreachable, node, err)
}

// ServePackage serves the file of a package to one of its receivers.
func (y *engine) ServePackage(w http.ResponseWriter, r *http.Request) {
	s, err := store.Get[coverage.Staged](y.h.Store, store.Staged, r.PathValue("digest"))
	peer := link.PeerOf(r)
	state := y.h.State()
	slot := state.Slots[s.Header.Slot]
	if err != nil || !slices.Contains(s.Header.Receivers, peer) || !slot.Sync.ByItself() || !slot.Takes(peer) || !state.Trusts(peer, s.Header.Source) {
		http.Error(w, "no such package", http.StatusNotFound)
		return
	}

	f, err := y.files.File(s)
	if err != nil {
		http.Error(w, "no such package", http.StatusNotFound)
		return
	}
	defer f.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Time{}, f)
}
