// This file has the first step of a restore of keys. It verifies a backup, compares its keys with the tokens, and rewraps them inside
// the HSM from the backup key to the slots' transport keys. keys.go has the second step.

package restore

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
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

// backupID returns the ID that a file claims before it is verified.
func (b backupKeys) backupID() string {
	if b.file == nil {
		return "unknown"
	}
	return acts.Clipped(b.file.Manifest.ID)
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

// backupSchemes are the wrapping schemes that packages in backups may have.
var backupSchemes = []string{syncpkg.SchemeECDHP521, syncpkg.SchemeECDHPerKey, syncpkg.SchemeOwner}

// backupKeys holds the verified and decrypted packages of a backup. Each key is still wrapped for the backup key.
type backupKeys struct {
	file     *backup.File
	lock     hsm.Lock
	packages []*syncpkg.Package
	levels   map[string]int               // by slot: security level of the token that the keys were on
	domains  map[string]model.Domain      // by slot
	under    map[string]model.WrappingKey // by slot

	spareCards []spares.File // that came with the request
	shared     *SharedKey    // likewise; may be nil
}

// readKeys verifies a backup, its origin, and each package with keys.
func readKeys(from io.ReaderAt, size int64, code *backup.Code, slots []string) (backupKeys, error) {
	file, err := backup.Read(from, size)
	if err != nil {
		return backupKeys{}, err
	}
	return keysOf(file, code, slots)
}

// keysOf is readKeys for a file that was read.
func keysOf(file *backup.File, code *backup.Code, slots []string) (b backupKeys, err error) {
	b.file = file
	if err := b.file.Believe(code); err != nil {
		return b, err
	}

	m := b.file.Manifest
	switch m.Level {
	case backup.LevelSecret, backup.LevelCards:
	case backup.LevelNone:
		return b, errors.New("this backup contains no keys of HSMs: it was created before the cluster had a key for that")
	default:
		return b, fmt.Errorf("the keys in this backup are protected in a way that this version does not know (%s): upgrade Keyferry first", m.Level)
	}

	if b.lock, err = backups.ReadLock(m.Lock); err != nil {
		return b, err
	}
	if err := b.openPackages(code, slots); err != nil {
		return b, err
	}

	if len(b.packages) == 0 {
		return b, errors.New("this backup contains no keys")
	}
	if b.under, err = wrappingKeysIn(b.file, code, b.packages); err != nil {
		return b, err
	}
	b.domains, err = domainsIn(b.file, code, b.packages)
	return b, err
}

// openPackages reads the packages of some slots, or of all if none is named.
func (b *backupKeys) openPackages(code *backup.Code, slots []string) error {
	m := b.file.Manifest
	private, err := code.Key()
	if err != nil {
		return err
	}

	signer, ok := b.file.Identity.PublicKey.(*ecdsa.PublicKey)
	if !ok {
		return errors.New("the identity certificate in the backup has no EC key")
	}

	trust := func(clusterID, node, _ string) (*ecdsa.PublicKey, error) {
		if clusterID != m.Cluster.ID || node != m.Node {
			return nil, errors.New("it is not from the node that created the backup")
		}
		return signer, nil
	}

	b.levels = map[string]int{}
	var there []string
	for _, p := range m.Parts {
		if p.Kind != backup.KindKeys {
			continue
		}

		there = append(there, p.Slot)
		if len(slots) > 0 && !slices.Contains(slots, p.Slot) {
			continue
		}

		pkg, err := syncpkg.Open(b.file.Raw(p), syncpkg.Opener{Receiver: backups.Receiver, Now: m.Created, Trust: trust, Private: private})
		if err == nil && (pkg.Head.Header.Slot != p.Slot || len(pkg.Content.Keys) != p.Keys || !slices.Contains(backupSchemes, pkg.Content.Scheme)) {
			err = errors.New("it has other keys than the backup says")
		}
		if err != nil {
			return fmt.Errorf("part %s of the backup: %w", p.Name, err)
		}
		b.packages = append(b.packages, pkg)
		b.levels[p.Slot] = max(b.levels[p.Slot], p.Guard)
	}

	for _, slot := range slots {
		if !slices.Contains(there, slot) {
			return fmt.Errorf("this backup has no keys of slot %q; it has keys of: %s", slot, cmp.Or(strings.Join(slices.Compact(there), ", "), "no slot"))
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

// openBackupKey opens the backup key in the HSM of this node. The caller closes it.
func (rs *Restores) openBackupKey(ctx context.Context, lock hsm.Lock, code *backup.Code) (*hsm.Opening, error) {
	admin, err := rs.deps.Admin()
	if err != nil {
		return nil, err
	}

	scalar, err := code.Share()
	if err != nil {
		return nil, err
	}
	defer clear(scalar)

	opening, err := admin.OpenLock(ctx, lock)
	if err != nil {
		return nil, err
	}
	if err = opening.TakeWith(ctx, 0, scalar); err == nil {
		err = opening.Open(ctx)
	}
	if err != nil {
		opening.Close()
		return nil, err
	}
	return opening, nil
}

// rewrapWithCode opens the backup key and rewraps the package keys for the slots of this node.
func (rs *Restores) rewrapWithCode(ctx context.Context, b backupKeys, code *backup.Code, packages []*syncpkg.Package) ([]part, error) {
	opening, err := rs.openBackupKey(ctx, b.lock, code)
	if err != nil {
		return nil, err
	}
	defer opening.Close()
	return rs.rewrapPackages(ctx, opening, b, packages)
}

// rewrapPackages rewraps the package keys with an open backup key.
func (rs *Restores) rewrapPackages(ctx context.Context, opening *hsm.Opening, b backupKeys, packages []*syncpkg.Package) (parts []part, err error) {
	for _, p := range packages {
		part, err := rs.rewrapPackage(ctx, opening, b, p)
		if err != nil {
			return nil, fmt.Errorf("the keys of slot %q: %w", p.Head.Header.Slot, err)
		}
		parts = append(parts, part)
	}
	return parts, nil
}

// rewrapPackage readdresses a package from the backup key to this node. Its keys stay wrapped as they are, unless their domain was replaced.
func (rs *Restores) rewrapPackage(ctx context.Context, opening *hsm.Opening, b backupKeys, p *syncpkg.Package) (part, error) {
	h := p.Head.Header
	me := rs.h.Name()
	next := syncpkg.Header{ID: syncpkg.NewID(), Cluster: rs.h.State().Cluster.ID, Source: me, Slot: h.Slot}
	if underWrappingKey(p) {
		return part{header: next, bundles: []rewrap.Bundle{{Keys: p.Content.Keys}}, level: b.levels[h.Slot]}, nil
	}

	transport, err := rs.transportKey(ctx, h.Slot)
	if err != nil {
		return part{}, err
	}

	to := rewrap.Address{Header: next, Receiver: me, Transport: transport.Public}
	content := p.Content
	if content.Keys, err = rs.convertKeys(ctx, opening, b, h.Slot, content.Keys); err != nil {
		return part{}, err
	}
	bundles, err := rewrap.PackageKeys(ctx, opening, addressOf(p, b.lock), to, rewrap.Split(content, backups.Receiver)...)
	return part{header: next, bundles: bundles, level: b.levels[h.Slot]}, explainNoRelay(err)
}

// checkRewrap returns an error if keys cannot be rewrapped from the backup key to the token of a slot.
func (rs *Restores) checkRewrap(ctx context.Context, b backupKeys, slot string) error {
	if k, needed := b.under[slot]; needed {
		return rs.checkWrappingKey(ctx, slot, k)
	}
	transport, err := rs.transportKey(ctx, slot)
	if err != nil {
		return err
	}
	return explainNoRelay(rewrap.CheckRelay(ctx, rs.deps.Admin, transport.Public))
}

// explainNoRelay adds advice to rewrap.ErrNoRelay.
func explainNoRelay(err error) error {
	if errors.Is(err, rewrap.ErrNoRelay) {
		return acts.Refuse("%w. Allow that mechanism on the admin token, or use another node", err)
	}
	return err
}

// addressOf returns the address for which the keys in a package of a backup are wrapped.
func addressOf(p *syncpkg.Package, lock hsm.Lock) rewrap.Address {
	return rewrap.Address{Header: p.Head.Header, Receiver: backups.Receiver, Transport: lock.Public}
}

// transportKey returns the transport key by which the token of a slot takes keys from backups.
func (rs *Restores) transportKey(ctx context.Context, slot string) (rewrap.TransportKey, error) {
	token, err := rs.deps.Slots.Token(slot)
	if err != nil {
		return rewrap.TransportKey{}, err
	}
	me := rs.h.Name()
	return rewrap.EnsureTransportKey(ctx, token, me, coverage.Schemes(rs.h.State().Slots[slot].Seats[me].Opens), hsm.Scheme)
}
