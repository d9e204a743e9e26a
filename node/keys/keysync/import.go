// This file runs the import of a package: it decides what to do with each key, and keeps a journal so that an interrupted import can
// be resumed. importbatch.go unwraps and proves the keys.

package keysync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/journal"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// An Importer puts the keys of packages on this node's tokens.
type Importer struct {
	h        *acts.Host
	deps     Deps
	trust    *trustChecker
	files    *Files
	receipts *Receipts
	importLocks
}

// importLocks allows one import at a time in each slot.
type importLocks struct {
	mu    sync.Mutex
	busy  map[string]bool         // by slot
	retry map[string]backoffState // by package ID: backoff of interrupted imports
}

// Acquire locks a slot for an import until release is called. It reports false if the slot is busy.
func (i *importLocks) Acquire(slot string) (release func(), ok bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.busy[slot] {
		return nil, false
	}
	i.busy[slot] = true
	return func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		delete(i.busy, slot)
	}, true
}

// Import puts the keys of a stored package on this node's token. It skips existing keys, so it can be repeated.
func (y *Importer) Import(ctx context.Context, caller callers.Caller, digest string) (*acts.Job, error) {
	s, err := y.files.Get(digest)
	if err != nil {
		return nil, err
	}

	pkg, err := y.open(s)
	if err != nil {
		y.files.auditRefusedStored(ctx, caller.Actor, "to be imported", s, err)
		return nil, err
	}

	slot := s.Header.Slot
	if _, err := y.deps.Slots.Token(slot); err != nil {
		return nil, err
	}

	detail := fmt.Sprintf("package %s from %s, %s", s.Header.ID, s.Header.Source, acts.Plural(s.Header.Keys, "key"))
	begin := importAct(y.h.State(), caller, slot, s.Header.ID, detail)
	if err := y.h.Acts.CheckUpgraded(begin); err != nil { // the state may lack what decides whether a key may come here
		return nil, err
	}
	if caller.Kind != model.ByNode {
		state := y.h.State()
		begin.Kinds = keyforms.Kinds(state, slot, pkg.Content.Keys)
		if state.Packages[s.Header.ID].Backup != nil {
			begin.Package = s.Header.ID
		}
		if err := rules.CheckUses(y.h.State(), begin.Begin(""), caller.Actor); err != nil { // fail before the job starts
			return nil, err
		}
		if err := caller.Review(ctx, state, begin.Begin(model.NewID())); err != nil { // the job runs outside the request
			return nil, err
		}
	}

	release, ok := y.Acquire(slot)
	if !ok {
		return nil, acts.Refusing(fmt.Errorf("slot %q: %w; wait until it has finished", slot, errBusy))
	}

	begin.Caller = callers.Unreviewed(caller.Actor) // the job outlives the request
	return y.h.Jobs.StartImport(slot, s.Header.ID, caller.Actor, func(ctx context.Context, pr *acts.Progress) error {
		defer release()
		do := y.h.Acts.Do
		if caller.Kind != model.ByNode { // a user can import on a node that is cut off
			do = y.h.Acts.DoLocally
		}
		return do(ctx, begin, func() error {
			return y.run(ctx, s, caller.Actor, pr)
		})
	}), nil
}

// An importRun holds the state of one import.
type importRun struct {
	y         *Importer
	pkg       *syncpkg.Package
	slot      string
	token     *hsm.Token
	journal   *journal.Journal
	pr        *acts.Progress
	lastCheck trustCheck
	reports   *entries.Slot                // the entries of all nodes when the import began
	begun     map[string]bool              // fingerprints that an interrupted run had begun
	results   map[string]syncpkg.KeyResult // by fingerprint
	updated   map[string]bool              // fingerprints of the keys that were there, and have new names or certificates
}

// maxAttempts limits the tries of an import during which the module restarts.
const maxAttempts = 3

// run imports, signs the receipt, and restarts applications.
func (y *Importer) run(ctx context.Context, s coverage.Staged, actor model.Actor, pr *acts.Progress) error {
	pkg, err := y.open(s)
	if err != nil {
		return err
	}

	slot := s.Header.Slot
	token, err := y.deps.Slots.Token(slot)
	if err != nil {
		return err
	}

	r := &importRun{y: y, pkg: pkg, slot: slot, token: token, pr: pr, begun: map[string]bool{}, results: map[string]syncpkg.KeyResult{},
		updated: map[string]bool{}}
	head := journal.Head{Package: s.Header.ID, File: s.SHA256, Slot: slot, Serial: token.Serial, Actor: actor, Began: time.Now().UTC()}
	if r.journal, err = journal.Open(y.h.Store, head); err != nil {
		return fmt.Errorf("the journal cannot be written, so the import was not started: %w", err)
	}

	backup := y.h.State().Packages[s.Header.ID].Backup
	pr.Say("%s", firstStep(s.Header.Source, s.Header.Keys, backup))
	if note := y.clockNote(s.Header.Source); note != "" {
		pr.Say("%s", note)
	}

	y.h.Fault("import: journal open")
	for try := 1; ; try++ {
		err = r.importKeys(ctx)
		if err == nil || try == maxAttempts || !tokens.Interrupted(err) {
			break
		}
		pr.Say("the module was restarted during the import (%v); continuing", err)
	}
	if err != nil {
		return errors.Join(err, r.giveUp(ctx, err))
	}

	report := r.report()
	pr.Say("%s imported and verified, %d already exist, %s, %d failed",
		acts.Plural(report.Imported, "key"), report.There, acts.Plural(report.Conflicts, "conflict"), report.Failed)
	if report.Unkept = r.compare(ctx); report.Unkept != "" {
		pr.Say("%s %s", y.h.Name(), report.Unkept)
	}

	pr.Result(s.SHA256)
	pr.Report(*report)
	if err := y.receipts.sendReceipt(ctx, pkg, report); err != nil {
		return fmt.Errorf("the keys are on the token, but the receipt could not be created: %w; import the package again to create it", err)
	}

	if backup == nil {
		pr.Say("the receipt is signed by this node's HSM")
	}
	y.h.Fault("import: receipt sent")
	if err := r.journal.Close(); err != nil {
		return err
	}
	if err := y.deps.Keys.Report(ctx, slot); err != nil {
		y.h.Log.Warn("the cluster does not know the imported keys yet", "slot", slot, "error", err)
	}

	switch {
	case report.Imported == 0 && len(r.updated) == 0:
	case y.h.State().Packages[s.Header.ID].Auto: // more automatic packages may follow in a moment
		y.deps.Apps.RestartUsersSoon(slot, pr)
	default:
		report.Restarts = y.deps.Apps.RestartUsers(ctx, slot, pr)
	}

	pr.Report(*report)
	return incompleteError(report)
}

// firstStep says where the keys of an import come from. Users never see the package that a node makes for itself from a backup or from escrow.
func firstStep(source string, keys int, backup *model.FromBackup) string {
	count := acts.Plural(keys, "key")
	switch {
	case backup == nil:
		return fmt.Sprintf("the package from %s is authentic and for this node: %s", source, count)
	case backup.Escrow:
		return fmt.Sprintf("recovering %s from escrow", count)
	}
	return fmt.Sprintf("restoring %s from the backup of %s", count, backup.Node)
}

// giveUp removes incomplete objects and closes the journal after a permanent error. After an interruption the journal stays open,
// and the node resumes the import later.
func (r *importRun) giveUp(ctx context.Context, err error) error {
	if tokens.Interrupted(err) || ctx.Err() != nil {
		return nil
	}
	_, keys, err := journal.Read(r.y.h.Store, r.pkg.Head.Header.ID)
	if err != nil {
		return err
	}
	if len(keys) > 0 {
		if _, err := r.token.Sweep(ctx, journal.Unproved(keys), sweepDelay); err != nil {
			return err
		}
	}
	return r.journal.Close()
}

// incompleteError returns an error if some keys were not imported.
func incompleteError(r *acts.ImportReport) error {
	if r.Conflicts+r.Failed == 0 {
		return nil
	}
	return fmt.Errorf("%s could not be imported: %s, %d failed; %d imported, %d already existed",
		acts.Plural(r.Conflicts+r.Failed, "key"), acts.Plural(r.Conflicts, "conflict"), r.Failed, r.Imported, r.There)
}

// importKeys cleans up after an interrupted run, decides the action for each key, and imports in batches.
func (r *importRun) importKeys(ctx context.Context) error {
	if err := r.sweep(ctx); err != nil {
		return err
	}

	objects, err := r.list(ctx)
	if err != nil {
		return err
	}

	var todo []int
	r.reports = r.y.reports(r.slot)
	beside := r.y.sourceHolds(r.pkg, objects)
	follows := r.y.follows(r.pkg)
	for i, k := range r.pkg.Content.Keys {
		fp := k.Fingerprint()
		if r.results[fp].Result == syncpkg.Imported {
			continue
		}

		action, why := ActionFor(k, objects, beside)
		if d, ordered := r.y.h.State().Destruction(r.slot, fp); ordered && action != ActionSkip && !r.y.h.State().Packages[r.pkg.Head.Header.ID].Revives(d) {
			r.results[fp] = Result(k, syncpkg.Failed, nil, errors.New(coverage.ObstacleWords(coverage.ObstacleDestroyed)))
			r.pr.Say("key %q is not imported: %s", keyforms.Label(k), coverage.ObstacleWords(coverage.ObstacleDestroyed))
			continue
		}

		if p := r.y.h.State().Packages[r.pkg.Head.Header.ID]; p.Auto && action != ActionSkip && !slices.Contains(p.Keys, fp) {
			r.results[fp] = Result(k, syncpkg.Failed, nil, errors.New("the record of the package does not contain this key, so it may not be imported here"))
			continue
		}

		switch {
		case action == ActionSkip && r.begun[fp]:
			r.results[fp] = r.prove(k, objects)
		case action == ActionSkip:
			r.results[fp] = Result(k, syncpkg.AlreadyThere, nil, nil)
			if follows {
				continue
			}
			if err := r.addCertificates(ctx, k, objects); err != nil {
				return err
			}
		case action == ActionRefuse:
			r.results[fp] = Result(k, syncpkg.Failed, nil, errors.New(why))
			r.pr.Say("key %q is refused: %s", keyforms.Label(k), why)
		case action == ActionConflict:
			r.results[fp] = Result(k, syncpkg.Conflict, nil, errors.New(why))
			r.pr.Say("key %q is not imported: %s", keyforms.Label(k), why)
		default:
			todo = append(todo, i)
		}
	}

	if follows {
		if err := r.follow(ctx); err != nil {
			return err
		}
	}

	r.pr.At(len(r.pkg.Content.Keys)-len(todo), len(r.pkg.Content.Keys))
	if len(todo) == 0 {
		return nil
	}
	return r.importBatches(ctx, objects, todo)
}

// sweep removes the incomplete keys of an interrupted run and records which keys it had begun.
func (r *importRun) sweep(ctx context.Context) error {
	_, keys, err := journal.Read(r.y.h.Store, r.pkg.Head.Header.ID)
	if err != nil || len(keys) == 0 {
		return err
	}
	for _, k := range keys {
		r.begun[k.Fingerprint] = true
	}
	n, err := r.token.Sweep(ctx, journal.Unproved(keys), sweepDelay)
	if n > 0 {
		r.pr.Say("removed %s that the interruption left incomplete", acts.Plural(n, "object"))
	}
	return err
}

// sweepDelay is the time that an incomplete object must stay unchanged to count as abandoned: another program may be writing it.
const sweepDelay = 2 * time.Second

// open unwraps, inside the token, the package key for the key at index. It tries each transport key of the token.
func (r *importRun) open(ctx context.Context, objects hsm.Objects, index int) (*hsm.Import, error) {
	me := r.y.h.Name()
	content := r.pkg.Content
	if content.Scheme == syncpkg.SchemeOwner {
		name := content.WrappingKey()
		if !slices.ContainsFunc(r.y.h.State().Slots[r.slot].WrappingKeys, func(k model.WrappingKey) bool { return k.Name == name }) {
			return nil, acts.Refuse("it is wrapped under the key %q, which slot %q has never used: create another package", name, r.slot)
		}
		return r.token.ImportUnder(ctx, name)
	}

	if _, ok := content.PackageKey(me); !ok {
		return nil, acts.Refuse("the package has no key for node %s", me)
	}

	keys, err := tokens.TransportKeysIn(objects)
	if err != nil {
		return nil, err
	}

	p := rewrap.Of(content, me, index)
	for _, k := range keys {
		if (k.Scheme == hsm.Scheme) != (len(p.Ephemeral) > 0) {
			continue
		}
		envelope := rewrap.Address{Header: r.pkg.Head.Header, Receiver: me, Transport: k.Public}.Envelope(p, k.Ref)
		if content.Scheme == hsm.SchemeWhole { // each key has its own package key
			envelope.Scheme = content.Scheme
			envelope.PackageKey = nil
		}
		envelope.NoSecrets = !slices.ContainsFunc(content.Keys, func(k syncpkg.Key) bool { return k.Class == syncpkg.ClassSecret })
		envelope.Listed = objects.Generation

		var imp *hsm.Import
		if imp, err = r.token.Import(ctx, envelope); hsm.CodeOf(err) != hsm.BadWrapped {
			return imp, err
		}
	}

	if e, tried := errors.AsType[*hsm.Error](err); tried {
		return nil, acts.Refuse("the token of slot %q does not open it (CKR 0x%X). It is for a key that the token no longer has, "+
			"or the HSMs wrap keys differently: test the slot on both nodes, and create another package", r.slot, e.RV)
	}
	return nil, acts.Refuse("it is for a key that the token of slot %q no longer has, because another program has removed it: create another package", r.slot)
}

// list returns what is on the token before the import. Reading all attributes of thousands of keys takes seconds. So for an automatic
// package, list only searches for the names in the package, and reads again the keys that the package changes. It reads the whole
// token if that does not look as the package expects.
func (r *importRun) list(ctx context.Context) (hsm.Objects, error) {
	if !r.y.h.State().Packages[r.pkg.Head.Header.ID].Auto || len(r.begun) > 0 {
		return r.listAll(ctx)
	}

	o, err := r.token.Named(ctx, namesOf(r.pkg.Content.Keys))
	switch {
	case err != nil:
		return o, err
	case slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return k.Unverified.Code == hsm.UnverifiedFailed }):
		// A key could not be identified; the full listing below asks the token again.
	case syncpkg.Wraps(r.pkg.Content.Scheme):
		if r.allNew(o) {
			return o, nil
		}
	default:
		if refs, all := r.allThere(o); all {
			return r.token.Reread(ctx, refs)
		}
	}

	return r.listAll(ctx)
}

// listAll reads the whole token. If the listing is incomplete, it searches for the objects that would conflict with the package.
func (r *importRun) listAll(ctx context.Context) (hsm.Objects, error) {
	o, err := r.token.Objects(ctx, 0, true)
	if err != nil || !o.Incomplete {
		return o, err
	}
	return r.token.Seek(ctx, namesOf(r.pkg.Content.Keys))
}

// namesOf returns the names by which ActionFor finds conflicts.
func namesOf(keys []syncpkg.Key) (names hsm.Names) {
	for _, k := range keys {
		id, label := conflictNames(k)
		if len(id) > 0 {
			names.IDs = append(names.IDs, id)
		}
		if label != "" {
			names.Labels = append(names.Labels, label)
		}
	}
	return names
}

// allNew reports whether every key of the package can be imported without a conflict with the listed ones.
func (r *importRun) allNew(o hsm.Objects) bool {
	beside := r.y.sourceHolds(r.pkg, o)
	return !slices.ContainsFunc(r.pkg.Content.Keys, func(k syncpkg.Key) bool {
		action, _ := ActionFor(k, o, beside)
		return action != ActionImport
	})
}

// allThere returns the keys in o that the package names, and reports whether o has all keys of the package.
func (r *importRun) allThere(o hsm.Objects) (refs []hsm.Ref, all bool) {
	named := map[string]bool{}
	found := map[string]bool{}
	for _, k := range r.pkg.Content.Keys {
		named[k.Fingerprint()] = true
	}
	for _, k := range o.Keys {
		if fp := keyforms.Fingerprint(k); named[fp] {
			refs = append(refs, k.Ref)
			found[fp] = true
		}
	}
	return refs, len(found) == len(named)
}

func importAct(s *state.State, caller callers.Caller, slot, id, detail string) acts.Act {
	scope := model.NewScope(nil, s.Packages[id].Keys...)
	scope.Related = model.RelatedPackage + id
	return acts.Act{Caller: caller, Permission: model.MaySynchronize, Name: "sync.import", Object: "slot/" + slot, Detail: detail, Scope: scope}
}
