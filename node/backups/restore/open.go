// This file has the first step of a restore of keys. It opens a backup for a person, compares its keys with the tokens, and has them
// rewrapped for those. keys.go has the second step.

package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// Open opens the keys in a backup with the recovery code, which it clears. It previews a restore of the named slots, or of all by
// default. It verifies the backup before the HSM sees any of it, and imports no key. spareCards has the files that let newer spare cards
// open the backup.
func (rs *Restores) Open(ctx context.Context, caller callers.Caller, from io.ReaderAt, size int64, typed []byte,
	spareCards []spares.File, slots ...string) (Opened, error) {
	return rs.open(ctx, caller, backupInput{from: from, size: size, typed: typed, spareCards: spareCards}, slots)
}

// A backupInput is a backup file with what opens it.
type backupInput struct {
	from       io.ReaderAt
	size       int64
	typed      []byte // the recovery code
	spareCards []spares.File
	key        *SharedKey // nil: the backup gets its own request to smart cards
}

func (rs *Restores) open(ctx context.Context, caller callers.Caller, src backupInput, slots []string) (Opened, error) {
	defer clear(src.typed)
	if err := rs.mayRestore(caller.Actor, slots); err != nil {
		return Opened{}, err
	}

	code, err := rs.parseCode(caller.Actor, model.NoteWrongToOpen, src.typed)
	if err != nil {
		return Opened{}, err
	}
	defer code.Clear()

	b, err := rs.openKeys(caller.Actor, model.NoteWrongToOpen, src.from, src.size, code, slots)
	if err != nil {
		return Opened{}, err
	}
	b.spareCards = src.spareCards
	b.shared = src.key

	m := b.file.Manifest
	now := rs.h.Now().UTC()
	r := openBackup{actor: caller.Actor, progress: &progress{steps: map[string]step{}}, view: Opened{ID: model.NewID(), Until: now.Add(openBackupLife),
		Backup: m.ID, Cluster: m.Cluster.Name, Node: m.Node, Created: m.Created,
		Foreign: m.Cluster.ID != rs.h.State().Cluster.ID, Slots: []Slot{}, LeftOut: m.LeftOut, Warning: laterState(rs.h.State(), m)}}

	r.chains = map[slotKey][][]byte{}
	var ready []*syncpkg.Package
	purposes := newPurposes(rs.h.State(), b.file, code)
	if r.exported, err = exportsIn(rs.h.State(), m, purposes.then); err != nil { // that must not keep a key from coming back
		r.view.Warning = cmp.Or(r.view.Warning, exportsUnread)
	}

	for _, p := range b.packages {
		if !rs.h.State().Sees(caller.Actor, p.Head.Header.Slot) {
			continue
		}

		giveLastNames(rs.h.State(), m, p)
		slot := rs.compareKeys(ctx, p, r.chains)
		if err := purposes.add(slot, p); err != nil {
			return Opened{}, err
		}
		if err := followPlan(rs.h.State(), m, purposes.then, slot); err != nil {
			return Opened{}, err
		}
		markWeakened(rs.h.State(), rs.h.Name(), slot)

		slot.Problem = rs.slotProblem(ctx, caller.Actor, b, p, slot.Problem)
		if slot.Problem == "" {
			ready = append(ready, p)
		}
		r.view.Slots = append(r.view.Slots, slot)
	}

	if b.shared != nil {
		r.request = b.shared.request
	}
	if b.shared != nil && len(ready) > 0 && m.Level == backup.LevelCards && !b.shared.opensBackup(b) {
		names, err := rs.holdersOf(b, code)
		return Opened{}, cmp.Or[error](err, &NeedsCards{b.lock, names})
	}

	if err := rs.recordOpening(ctx, caller, b, ready, func() error { return rs.rewrapOrAsk(ctx, caller, &r, b, code, ready) }); err != nil {
		return Opened{}, err
	}

	rs.waiting.add(r, now)
	return r.view, nil
}

// slotProblem returns why an actor cannot restore the keys of a package now, or "". known is a problem that was found earlier.
func (rs *Restores) slotProblem(ctx context.Context, actor model.Actor, b backupKeys, p *syncpkg.Package, known string) string {
	label := p.Head.Header.Slot
	if err := rs.mayRestore(actor, []string{label}); err != nil { // the actor opens only the slots that they may restore
		return err.Error()
	}
	if known != "" {
		return known
	}

	if err := rs.h.State().CheckRestore(label, b.file.Manifest.Node, b.levels[label], rs.h.Name()); err != nil {
		return err.Error()
	}
	if err := rs.checkDomain(p); err != nil {
		return err.Error()
	}
	if err := rs.checkRewrap(ctx, b, label); err != nil { // fail before anybody has to fetch a smart card
		return err.Error()
	}
	return ""
}

// rewrapOrAsk rewraps some packages for the tokens of their slots, or asks for the smart cards that this needs.
func (rs *Restores) rewrapOrAsk(ctx context.Context, caller callers.Caller, r *openBackup, b backupKeys, code *backup.Code,
	ready []*syncpkg.Package) (err error) {
	if len(ready) == 0 {
		return nil
	}
	if b.file.Manifest.Level != backup.LevelCards {
		r.parts, err = rs.rewrapWithCode(ctx, b, code, ready)
		return err
	}
	if b.shared != nil {
		r.parts, err = rs.rewrapPackages(ctx, b.shared.opening, b, ready)
		return err
	}

	if r.cards, err = rs.askCards(ctx, caller, b, code, r.view.Until, ready, false); err != nil {
		return err
	}

	id := r.view.ID
	r.view.Cards = r.cards.view()
	r.cards.use = func(ctx context.Context, opening *hsm.Opening) error {
		parts, err := rs.rewrapPackages(ctx, opening, b, ready)
		rs.waiting.opened(id, parts)
		return err
	}
	return nil
}

// recordOpening runs f as an act on each slot whose keys it opens, so that the audit log also records previews.
func (rs *Restores) recordOpening(ctx context.Context, caller callers.Caller, b backupKeys, packages []*syncpkg.Package, f func() error) error {
	if len(packages) == 0 {
		return f()
	}
	m := b.file.Manifest
	p := packages[0]
	act := acts.Act{Caller: caller, Permission: model.MaySynchronize, Name: "backup.open", Object: "slot/" + p.Head.Header.Slot,
		Detail: fmt.Sprintf("%s in the backup %s, which node %s created at %s",
			acts.Plural(len(p.Content.Keys), "key"), m.ID, m.Node, m.Created.UTC().Format(time.RFC3339))}
	act.Detail += rs.disclosure(b, p)
	return rs.h.Acts.DoLocally(ctx, act, func() error { return rs.recordOpening(ctx, caller, b, packages[1:], f) })
}

// disclosure is rewrap.Disclosure for packages of a backup. It also considers the current security levels, because a slot may have
// been given one since the backup.
func (rs *Restores) disclosure(b backupKeys, packages ...*syncpkg.Package) string {
	s := rs.h.State()
	level := 0
	for _, p := range packages {
		slot := p.Head.Header.Slot
		level = max(level, b.levels[slot], s.Slots[slot].Seats[b.file.Manifest.Node].Level, s.Slots[slot].Seats[rs.h.Name()].Level)
	}
	return rewrap.Disclosure(rs.deps.Admin, level)
}

// WrongCode marks an error about the entered recovery code.
type WrongCode struct{ error }

func (w WrongCode) Unwrap() error { return w.error }

// parseCode reads a recovery code that was entered for an act, and records one that is malformed.
func (rs *Restores) parseCode(actor model.Actor, act string, typed []byte) (*backup.Code, error) {
	code, err := backup.ParseCode(typed)
	if err != nil {
		rs.h.Acts.RecordWrongSecret(acts.WrongSecret{Actor: actor, Act: act, Object: "node/" + rs.h.Name(), Detail: "malformed recovery code"})
		return nil, acts.Refusing(WrongCode{err})
	}
	return code, nil
}

// openKeys is readKeys for an act. It records a recovery code that does not open the backup.
func (rs *Restores) openKeys(actor model.Actor, act string, from io.ReaderAt, size int64, code *backup.Code, slots []string) (backupKeys, error) {
	b, err := readKeys(from, size, code, slots)
	if errors.Is(err, backup.ErrCode) {
		err = WrongCode{err}
		rs.h.Acts.RecordWrongSecret(acts.WrongSecret{Actor: actor, Act: act, Object: "backup/" + b.backupID(), Detail: "wrong recovery code"})
	}
	if err != nil {
		return b, acts.Refusing(err)
	}
	return b, nil
}

// Opened returns the current state of a backup that the actor has opened.
func (rs *Restores) Opened(actor model.Actor, id string) (Opened, error) {
	r, err := rs.waiting.find(id, actor, rs.h.Now())
	if err != nil {
		return Opened{}, err
	}
	r.view.Cards, r.view.Slots = r.cards.view(), r.progress.show(r.view.Slots)
	return r.view, nil
}

// mayRestore checks the permission to restore keys to the slots, or to any slot if none is named. Restore checks it again.
func (rs *Restores) mayRestore(actor model.Actor, slots []string) error {
	if len(slots) == 0 {
		slots = []string{model.AnySlot}
	}
	for _, slot := range slots {
		if err := state.Authorize(rs.h.State(), actor, rs.h.Name(), model.MaySynchronize, slot); err != nil {
			return err
		}
	}
	return nil
}

// compareKeys compares the keys in a backup with the token of their slot, and with their deletions and destructions. It adds to chains the
// certificates for keys that have lost theirs.
func (rs *Restores) compareKeys(ctx context.Context, p *syncpkg.Package, chains map[slotKey][][]byte) Slot {
	slot := p.Head.Header.Slot
	v := Slot{Slot: slot, Keys: []Key{}}
	objects, err := rs.deps.Sync.Here(ctx, slot)
	if err != nil {
		v.Problem = err.Error()
	}

	s := rs.h.State()
	beside := keysync.BesideEachOther(p)
	for _, k := range p.Content.Keys {
		fp := k.Fingerprint()
		one := Key{Key: coverage.KeyName{ID: k.ID, Label: keyforms.Label(k), Type: keyforms.Kind(k), Class: k.Class, Fingerprint: fp}}
		one.Action, one.Why = keysync.ActionFor(k, objects, beside)
		if why := coverage.CannotReceive(s, slot, rs.h.Name(), k.Type); why != "" && one.Action == keysync.ActionImport && v.Problem == "" {
			one.Action = keysync.ActionRefuse
			one.Why = why
		}
		if d, ordered := s.Destruction(slot, fp); ordered {
			one.Destroyed = destroyedWords(d)
		} else if g, gone := s.Keys[slot][rs.h.Name()].Gone[fp]; gone {
			one.Deleted = fmt.Sprintf("deleted on this node at %s", g.At.UTC().Format(time.RFC3339))
		}

		if one.Action == keysync.ActionSkip {
			chains[slotKey{slot, fp}] = deletedChain(s.Keys[slot], rs.h.Name(), k, objects)
		}
		if chains[slotKey{slot, fp}] != nil {
			one.Certificate = true
			one.Why = "the token lacks its certificate, which is restored if you select the key"
		}
		v.Keys = append(v.Keys, one)
	}

	slices.SortFunc(v.Keys, func(a, b Key) int {
		return cmp.Or(cmp.Compare(a.Key.Label, b.Key.Label), cmp.Compare(a.Key.ID, b.Key.ID))
	})
	return v
}
