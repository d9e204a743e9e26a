// This file runs drills, and signs and serves their results. A drill proves that the keys of a backup can be restored, without
// restoring any: each key takes the path of a restore to the token of its slot, signs a challenge, and is removed. drillplan.go says
// when the admin token stands in, and drillrun.go what counts as a failure.

package restore

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups/drills"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/syncpkg"
)

// maxStoredDrills bounds the signed results that a node stores.
const maxStoredDrills = 10

// Drill opens a backup with the recovery code, which it clears, and verifies each key, or only those of slots. The job's object
// names the result, for Drilled. If smart cards protect the keys, it returns an Opened for GiveDrillCard instead.
func (rs *Restores) Drill(ctx context.Context, caller callers.Caller, from io.ReaderAt, size int64, typed []byte,
	spareCards []spares.File, slots ...string) (*acts.Job, *Opened, error) {
	defer clear(typed)
	if err := state.Authorize(rs.h.State(), caller.Actor, rs.h.Name(), model.MayDrill, ""); err != nil {
		return nil, nil, err
	}

	code, err := rs.parseCode(caller.Actor, model.NoteWrongToDrill, typed)
	if err != nil {
		return nil, nil, err
	}

	started := false
	defer func() {
		if !started {
			code.Clear()
		}
	}()

	b, err := rs.openKeys(caller.Actor, model.NoteWrongToDrill, from, size, code, slots)
	if err != nil {
		return nil, nil, err
	}
	b.spareCards = spareCards

	opened := sync.OnceValues(func() (*state.State, error) {
		c, err := Inspect(b.file, code) // a restore needs the other parts as well, so the drill opens them too
		return c.State, err
	})
	plan, err := rs.planDrillTokens(caller, b, opened)
	if err != nil {
		return nil, nil, err
	}

	then, err := opened()
	if err != nil {
		return nil, nil, err
	}
	rs.learnKeys(b, then)

	d, err := rs.prepareDrill(caller.Actor, b, io.NewSectionReader(from, 0, size), then, slots)
	if err != nil {
		return nil, nil, err
	}

	if rs.deps.ReadLost != nil && rs.h.State().Backup.Recheck.Asks(model.ItemCode) { // the drill ends that item, so nobody enters the code again
		rs.deps.ReadLost(ctx, code)
	}

	d.plan = plan
	if b.file.Manifest.Level == backup.LevelCards {
		waits, err := rs.askDrillCards(ctx, caller, d, code)
		return nil, waits, err
	}

	started = true
	var opening *hsm.Opening
	return rs.startDrill(d, func(ctx context.Context) (_ *hsm.Opening, err error) {
		if opening == nil {
			opening, err = rs.openBackupKey(ctx, b.lock, code)
		}
		return opening, err
	}, func() {
		code.Clear()
		if opening != nil {
			opening.Close()
		}
	}), nil, nil
}

// prepareDrill describes the drill of some slots of a backup, or of all. file has its bytes, and then is the state in it.
func (rs *Restores) prepareDrill(actor model.Actor, b backupKeys, file io.Reader, then *state.State, slots []string) (preparedDrill, error) {
	total := 0
	for _, p := range b.packages {
		total += len(p.Content.Keys)
	}

	if total > syncpkg.MaxDrilled {
		return preparedDrill{}, acts.Refuse("the backup has %d keys, and a drill takes %d at most: name some of its slots", total, syncpkg.MaxDrilled)
	}

	digest := sha256.New()
	if _, err := io.Copy(digest, file); err != nil {
		return preparedDrill{}, fmt.Errorf("computing the digest of the backup: %w", err)
	}

	id := rs.h.Now().UTC().Format("20060102T150405Z") + "-" + model.NewID()[:8]
	m := b.file.Manifest
	act := acts.Act{Caller: callers.Unreviewed(actor), Permission: model.MayDrill, Name: "backup.drill", Object: "backup/" + m.ID,
		Detail: fmt.Sprintf("%s in the backup that node %s created at %s", acts.Plural(total, "key"), m.Node, m.Created.UTC().Format(time.RFC3339))}
	act.Detail += rs.disclosure(b, b.packages...)
	d := preparedDrill{id: id, actor: actor, act: act, backup: b, total: total,
		recorded: drills.RecordedBy(then, m.Node, slots), keysOnly: len(fsm.RestoreObstacles(then)) > 0}
	d.sha256 = hex.EncodeToString(digest.Sum(nil))
	d.proof = catalog.NewProof(m, d.sha256, then)

	omitted := func(slot string) bool { return len(slots) > 0 && !slices.Contains(slots, slot) }
	d.partial = slices.ContainsFunc(m.Parts, func(p backup.Part) bool { return p.Kind == backup.KindKeys && omitted(p.Slot) }) ||
		slices.ContainsFunc(m.LeftOut, func(l backup.LeftOut) bool { return omitted(l.Slot) })
	return d, nil
}

// A preparedDrill holds all inputs of a drill except the backup key.
type preparedDrill struct {
	id       string
	actor    model.Actor
	act      acts.Act
	backup   backupKeys
	plan     map[string]slotPlan
	recorded drills.Recorded
	sha256   string // of the file
	proof    catalog.Proof
	total    int
	partial  bool // see model.Drill
	keysOnly bool // see model.Drill
}

// startDrill starts a drill. open returns the open backup key, and done closes it.
func (rs *Restores) startDrill(d preparedDrill, open func(context.Context) (*hsm.Opening, error), done func()) *acts.Job {
	return rs.h.Jobs.Start("drill", "drill/"+d.id, d.actor, func(ctx context.Context, pr *acts.Progress) error {
		defer done()
		return rs.h.Acts.Do(ctx, d.act, func() error {
			r := drillRun{rs: rs, preparedDrill: d, open: open, list: drills.NewList(d.backup.file.Manifest, d.recorded), pr: pr}
			if err := r.keys(ctx); err != nil {
				return err
			}
			return r.sign(ctx, d.id, d.actor)
		})
	})
}

// learnKeys tells the catalog which keys a backup has. then is the state in it.
func (rs *Restores) learnKeys(b backupKeys, then *state.State) {
	found := map[string][]string{}
	for _, p := range b.packages {
		for _, k := range p.Content.Keys {
			found[p.Head.Header.Slot] = append(found[p.Head.Header.Slot], k.Fingerprint())
		}
	}

	if rs.deps.Learn != nil {
		rs.deps.Learn(b.file.Manifest, then, found)
	}
}

// sign signs and stores the result, and records it in the cluster.
func (r *drillRun) sign(ctx context.Context, id string, actor model.Actor) error {
	h := r.rs.h
	pik, err := r.rs.deps.Identity.Signer()
	if err != nil {
		return err
	}

	s := h.State()
	result := r.list.Result(s.Cluster.ID, h.Name(), h.Now())
	excused := drills.Explain(result, s)
	if n := len(drills.Uncovered(result, r.partial, s)); n > 0 {
		r.pr.Say("the backup lacks %s that %s did not have at the time", acts.Plural(n, "key"), result.Backup.Node)
	}

	jws, err := syncpkg.SignDrill(result, pik)
	if err != nil {
		return err
	}
	if err := h.Store.Keep(store.Drills, maxStoredDrills-1); err != nil { // prune before storing, because the new ID need not sort last
		h.Log.Warn("old results of drills cannot be removed", "error", err)
	}
	if err := h.Store.Put(store.Drills, id, jws); err != nil {
		return fmt.Errorf("the result of the drill cannot be stored: %w", err)
	}

	told := drills.Summary(id, actor, result)
	told.Excused = excused
	told.Opens = catalog.OpensOf(r.backup.file.Manifest)
	told.Partial = r.partial
	told.KeysOnly = r.keysOnly
	told.SHA256 = r.sha256
	record := &commands.RecordDrill{Drill: told}

	reports := r.list.Reports(result, s)
	if told.Good() && result.Backup.Cluster == s.Cluster.ID {
		reports = append(reports, r.proof.Reports(s, verifiedKeys(result))...)
	}

	for _, report := range append(reports, record) {
		if _, err := h.Cluster.Apply(ctx, report, h.Self()); err != nil {
			return fmt.Errorf("the result is signed, but the cluster could not record it, so this drill does not count: %w", err)
		}
	}

	return r.announce(result, told)
}

// verifiedKeys returns, by slot, the fingerprints of the keys that the token of their slot has verified.
func verifiedKeys(d syncpkg.Drill) map[string][]string {
	verified := map[string][]string{}
	for _, k := range d.Keys {
		if (k.Result == syncpkg.Proved || k.Result == syncpkg.Unknown) && !d.OpenedOnly(k) {
			verified[k.Slot] = append(verified[k.Slot], k.Fingerprint)
		}
	}
	return verified
}

// announce writes the result into the log of the job. It returns an error if a key has failed.
func (r *drillRun) announce(result syncpkg.Drill, told model.Drill) error {
	for _, t := range result.Tokens {
		r.pr.Say("slot %s: %s", t.Slot, drills.TokenWords(t))
	}

	if r.keysOnly { // the obstacles themselves may name isolated slots
		r.pr.Say("Warning: this backup could not restore the whole cluster. " +
			"It lacks a security officer who has chosen a password, or approvers that the policies require")
	}

	for _, left := range r.backup.file.Manifest.LeftOut {
		if left.Keys == 0 && slices.ContainsFunc(result.Tokens, func(t syncpkg.DrillToken) bool { return t.Slot == left.Slot }) {
			r.pr.Say("Warning: slot %s may have further keys that are not in this backup: %s", left.Slot, left.Why)
		}
	}

	counts := drills.Counts(told)
	switch catalog.OutcomeOf(told) {
	case catalog.DrillFailed:
		r.pr.Say("Failed: %s", counts)
		return fmt.Errorf("%s in the backup cannot be restored; the result names them", acts.Plural(told.Failed, "key"))
	case catalog.DrillOpenedOnly:
		r.pr.Say("Restore not proved: %s", counts)
	case catalog.DrillPartial:
		r.pr.Say("Some slots verified: %s", counts)
	case catalog.DrillKeysOnly:
		r.pr.Say("Passed for keys only: %s", counts)
	case catalog.DrillPassed:
		r.pr.Say("Passed: %s", counts)
	case catalog.DrillIncomplete:
		r.pr.Say("Incomplete: %s", counts)
	}

	return nil
}

// Drilled fetches the result of a drill from the node that ran it, and verifies it against this node's state.
func (rs *Restores) Drilled(ctx context.Context, id string) (d syncpkg.Drill, jws string, err error) {
	known := rs.h.State().Backup.Drills
	i := slices.IndexFunc(known, func(d model.Drill) bool { return d.ID == id })
	if i < 0 {
		return d, "", acts.Refusing(&model.Error{Code: model.NotFound, Message: "there is no such drill, or it is too old"})
	}

	if node := known[i].Node; node != rs.h.Name() {
		err = rs.deps.Peers.Get(ctx, node, DrillPath+id, func(r io.Reader) error {
			b, err := io.ReadAll(io.LimitReader(r, syncpkg.MaxDrill))
			jws = string(b)
			return err
		})
	} else if jws, err = store.Get[string](rs.h.Store, store.Drills, id); errors.Is(err, store.ErrAbsent) {
		err = acts.Refusing(&model.Error{Code: model.NotFound, Message: "this node keeps only its newest results, and this one is older"})
	}
	if err != nil {
		return d, "", err
	}
	d, err = syncpkg.VerifyDrill(jws, rs.deps.MemberKeys(rs.h.Now()))
	return d, jws, err
}

// DrillPath is the route for the results of drills.
const DrillPath = "/node/v1/drill/"

// ServeDrill serves a result to another node.
func (rs *Restores) ServeDrill(w http.ResponseWriter, r *http.Request) {
	jws, err := store.Get[string](rs.h.Store, store.Drills, r.PathValue("id"))
	if err != nil {
		http.Error(w, "no such drill", http.StatusNotFound)
		return
	}
	io.WriteString(w, jws)
}
