// This file puts the keys of the node's tokens into a backup. They are packages for a receiver that is not a node: the backup key is
// its transport key, and the recovery code gives its sealing key. So creating a backup needs no secret, and a restore ends in an
// ordinary import.

package backups

import (
	"cmp"
	"context"
	"crypto/hpke"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// keysWritten describes the keys of a backup for its manifest.
type keysWritten struct {
	level string
	lock  []byte
	left  []backup.LeftOut

	written map[string][]string // fingerprints, by slot
}

// writeKeys writes the keys of this node to a backup.
func (b *Backups) writeKeys(ctx context.Context, w *backup.Writer, s *state.State) (k keysWritten, err error) {
	by := s.Backup
	code := s.Backup.Code
	k.level = backup.LevelSecret
	k.lock = code.Lock
	if by.Cards.Need > 0 {
		k.level = backup.LevelCards
		k.lock = by.Cards.Lock
	}

	if len(k.lock) == 0 {
		k.level = backup.LevelNone
		k.left = b.withoutKeys()
		return k, nil
	}

	lock, err := ReadLock(k.lock)
	if err != nil {
		return k, fmt.Errorf("the backup key of this cluster: %w", err)
	}

	to, err := hpke.MLKEM1024P384().NewPublicKey(code.Public)
	if err != nil {
		return k, err
	}

	k.written = map[string][]string{}
	k.left, err = b.addKeys(ctx, w, s, lock, to, k.written)
	return k, err
}

// withoutKeys lists all keys of this node as left out, because there is no backup key.
func (b *Backups) withoutKeys() (list []backup.LeftOut) {
	s := b.h.State()
	for _, slot := range slices.Sorted(maps.Keys(s.Keys)) {
		if n := s.Keys[slot][b.h.Name()].List().Len(); n > 0 {
			list = append(list, backup.LeftOut{Slot: slot, Keys: n, Why: "there is no backup key yet; enter the recovery code again to create it"})
		}
	}
	return list
}

// Receiver is the receiver name of the packages in a backup.
const Receiver = "backup"

// noExpiry is the expiry time of the packages in a backup.
var noExpiry = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// triedKeys remembers the keys that have passed a trial unwrap from a backup.
type triedKeys struct {
	mu   sync.Mutex
	keys map[[2]string]bool // slot, and fingerprint with the ID of any wrapping key
}

func (t *triedKeys) has(slot, fp string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.keys[[2]string{slot, fp}]
}

func (t *triedKeys) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.keys = nil
}

func (t *triedKeys) add(slot, fp string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.keys == nil {
		t.keys = map[[2]string]bool{}
	}
	t.keys[[2]string{slot, fp}] = true
}

// A keyPart is one package of a backup, with keys of one slot.
type keyPart struct {
	slot  string
	file  []byte
	keys  []string // fingerprints
	level int      // security level of the keys
	under string   // the ID of the wrapping key that the keys need, if any
}

// AddKeys adds packages with the keys of all slots of this node to a backup, and returns which keys are left out and why.
// A slot that fails is left out too, so that it does not block the rest of the backup.
func (b *Backups) AddKeys(ctx context.Context, w *backup.Writer, lock hsm.Lock, to hpke.PublicKey) ([]backup.LeftOut, error) {
	return b.addKeys(ctx, w, b.h.State(), lock, to, map[string][]string{})
}

// addKeys is AddKeys, and adds the fingerprints of the keys to written. s is the state in the backup, which has the domain keys.
func (b *Backups) addKeys(ctx context.Context, w *backup.Writer, s *state.State, lock hsm.Lock, to hpke.PublicKey,
	written map[string][]string) ([]backup.LeftOut, error) {
	n := 0
	add := func(p keyPart) error {
		n++
		written[p.slot] = append(written[p.slot], p.keys...)
		part := backup.Part{Name: fmt.Sprintf("slot-%02d", n), Kind: backup.KindKeys, Slot: p.slot, Keys: len(p.keys), Guard: p.level, Under: p.under}
		return w.Add(part, func(to io.Writer) error {
			_, err := to.Write(p.file)
			return err
		})
	}

	me := b.h.Name()
	left := []backup.LeftOut{}
	var refused time.Time
	for _, slot := range slices.Sorted(maps.Keys(s.Slots)) {
		if _, mine := s.Slots[slot].Seats[me]; !mine {
			continue
		}

		k := slotBackup{Backups: b, slot: slot, lock: lock, to: to, under: coverage.BackupUnder(s.Slots[slot], me), left: map[string]int{}}
		if d := s.Slots[slot].Domain; d.Opens(s.Backup) {
			k.domain = d.ID
		}

		err := k.run(ctx, add)
		if err != nil || len(written[slot]) > 0 {
			b.relayed(s.Slots[slot].Seats[me], err)
		}

		if err != nil {
			if ctx.Err() != nil || errors.Is(err, errNotAdded) {
				return nil, err
			}

			why := b.explainFailure(slot, s.Slots[slot].Seats[me], err)
			if known := s.Keys[slot][me].List().Len(); known > k.done {
				k.left[acts.Line(why)] += known - k.done
			}

			for fp := range s.Keys[slot][me].List().Fingerprints() {
				k.noteRefusal(fp, err)
			}
		}

		refused = coverage.Latest(refused, k.refused)
		for _, why := range slices.Sorted(maps.Keys(k.left)) {
			left = append(left, backup.LeftOut{Slot: slot, Keys: k.left[why], Why: why})
		}
	}

	b.setRefused(refused)
	return left, nil
}

// explainFailure returns why the keys of a slot are left out of a backup after err. It logs err if that reason does not say everything.
func (b *Backups) explainFailure(slot string, seat model.Seat, err error) string {
	why := hsmCause(err)
	switch {
	case acts.IsRefusal(err) && seat.State == model.Down: // as slots with root keys usually are
		why = "the slot was closed at that time"
	case hsm.IsFull(err):
		why = "its HSM is full, and needs room for a temporary key"
	case errors.Is(err, rewrap.ErrNoScheme) && seat.NoWrappingKey != "":
		why = seat.NoWrappingKey
	case errors.Is(err, rewrap.ErrNoRelay):
		why = rewrap.ErrNoRelay.Error()
		b.h.Log.Error("keys of a slot are not in the backup", "slot", slot, "error", err)
	case acts.IsRefusal(err), errors.Is(err, rewrap.ErrNoScheme), errors.Is(err, hsm.NoWrappingKey):
		why = err.Error()
	default:
		b.h.Log.Error("keys of a slot are not in the backup", "slot", slot, "error", err)
	}
	return why
}

var errNotAdded = errors.New("the keys could not be written to the backup")

// A slotBackup creates the packages of one slot.
type slotBackup struct {
	*Backups
	slot   string
	lock   hsm.Lock
	to     hpke.PublicKey
	under  model.WrappingKey
	domain string         // the slot's key domain, if this backup's recovery code or cards open it
	left   map[string]int // keys that are not in the backup, by the reason
	done   int            // the number of keys that were written or left out

	refused time.Time // see noteRefusal
}

// run exports the keys of the slot, and passes each package to add. It counts the keys that cannot be exported in b.left.
func (b *slotBackup) run(ctx context.Context, add func(keyPart) error) error {
	token, err := b.deps.Slots.Token(b.slot)
	if err != nil {
		return err
	}
	token = token.In(b.domain)
	objects, err := token.Objects(ctx, 0, true) // usage flags and dates may have changed unnoticed
	if err != nil {
		return err
	}
	if objects.Incomplete {
		b.left["its HSM does not list all objects of the token"] = 0 // the number of missing keys is not known
	}

	var chosen []hsm.Key
	seen := map[string]bool{}
	for _, k := range objects.Keys {
		fp := keyforms.Fingerprint(k)
		if identity.IsOwn(k.ID) || seen[fp] {
			continue
		}

		why := keyforms.Obstacle(k)
		if _, ordered := b.h.State().Destruction(b.slot, fp); ordered {
			why = coverage.ObstacleDestroyed
		}

		if k.WrapTrusted && b.h.State().Slots[b.slot].OutsideDomain(b.h.Name()) {
			why = "the token is not in the key domain of its slot"
		} else if why == "" && k.Protected && b.domain == "" {
			why = "their key domain does not open with this backup's recovery code or smart cards"
		} else if why == "" && b.under.ID != "" && !k.SignsProof() {
			why = coverage.ObstacleNoProof
		}

		seen[fp] = true
		if why != "" {
			b.leaveOut(why)
			continue
		}
		chosen = append(chosen, k)
	}

	index := keyforms.NewCertificateIndex(objects)
	for len(chosen) > 0 {
		some := chosen[:index.Fitting(chosen[:min(len(chosen), keysync.MaxPackaged)])]
		chosen = chosen[len(some):]
		part, err := b.pack(ctx, token, some, index)
		if err != nil {
			return err
		}
		if len(part.keys) == 0 {
			continue
		}
		if err := add(part); err != nil {
			return fmt.Errorf("%w: %w", errNotAdded, err)
		}
	}

	return nil
}

// leaveOut counts a key that is not in the backup. The reason can be read without the recovery code, so it names no key.
func (b *slotBackup) leaveOut(why string) {
	b.left[coverage.ObstacleSummary(why)]++
	b.done++
}

// Batch is the number of keys that are wrapped and tested in a row; applications wait for the HSM that long.
const Batch = 16

// pack creates one package.
func (b *slotBackup) pack(ctx context.Context, token *hsm.Token, keys []hsm.Key, index *keyforms.CertificateIndex) (keyPart, error) {
	h := syncpkg.Header{ID: syncpkg.NewID(), Cluster: b.h.State().Cluster.ID, Source: b.h.Name(), Slot: b.slot, Created: b.h.Now().UTC(), Expires: noExpiry}
	seat := b.h.State().Slots[b.slot].Seats[b.h.Name()]
	source := rewrap.Source{Token: token, Node: b.h.Name(), Schemes: coverage.Schemes(seat.Sends), Admin: b.deps.Admin, Under: coverage.TestKey(b.under)}
	exp, err := source.Export(ctx, rewrap.Address{Header: h, Receiver: Receiver, Transport: b.lock.Public})
	if _, lasting := refusal(err); lasting {
		return keyPart{}, stepError{"create and wrap a key to wrap them with", err}
	}
	if err != nil {
		return keyPart{}, err
	}
	defer exp.Close()

	var wrapped []syncpkg.Key
	for batch := range slices.Chunk(keys, min(Batch*token.Profile().Lanes(), hsm.MaxBatch)) {
		good, err := b.wrap(ctx, exp, batch, index)
		if err != nil {
			return keyPart{}, err
		}
		wrapped = append(wrapped, good...)
	}

	if len(wrapped) == 0 {
		return keyPart{}, nil
	}

	bundles, err := exp.Bundles(ctx, wrapped)
	if err != nil {
		return keyPart{}, err
	}

	content := rewrap.Join(Receiver, bundles)
	pik, err := b.deps.Signer()
	if err != nil {
		return keyPart{}, err
	}

	file, err := syncpkg.Seal(h, content, []syncpkg.Recipient{{Node: Receiver, Key: b.to}}, pik)
	if err != nil {
		return keyPart{}, err
	}

	b.done += len(content.Keys)
	part := keyPart{slot: b.slot, file: file, level: seat.LevelOfKeys(), under: b.under.ID}
	for _, k := range content.Keys {
		part.keys = append(part.keys, k.Fingerprint())
	}
	return part, nil
}

// wrap wraps a batch of keys, and unwraps on trial those that are backed up for the first time. Otherwise a bad blob would
// be noticed only in a restore.
func (b *slotBackup) wrap(ctx context.Context, exp *rewrap.Export, batch []hsm.Key, index *keyforms.CertificateIndex) (good []syncpkg.Key, err error) {
	refs := make([]hsm.Ref, len(batch))
	for i, k := range batch {
		refs[i] = k.Ref
	}

	wrapped, err := exp.Wrap(ctx, refs)
	if err != nil {
		return nil, err
	}

	var fresh []syncpkg.Key
	var try []hsm.Incoming
	for i, w := range wrapped {
		key, err := keyforms.Wrapped(batch[i], w, index)
		if err != nil {
			b.reject(batch[i], "the HSM did not wrap it", err)
			continue
		}
		if b.tried.has(b.slot, key.Fingerprint()+b.under.ID) {
			good = append(good, key)
			continue
		}

		in, err := keyforms.Incoming(key)
		if err != nil {
			b.reject(batch[i], "a package cannot describe it", err)
			continue
		}
		fresh = append(fresh, key)
		try = append(try, in)
	}

	if len(try) == 0 {
		return good, nil
	}

	challenge := make([]byte, 32)
	rand.Read(challenge)
	arrived, err := exp.Try(ctx, challenge, try)
	if err != nil {
		return nil, stepError{"unwrap the key that wraps them, so they could not be tested", err}
	}

	for i, k := range fresh {
		if res := keysync.Judge(k, challenge, arrived[i]); res.Result != syncpkg.Imported {
			failure := cmp.Or(arrived[i].Err, &hsm.Error{Code: hsm.NotProved, Detail: res.Error})
			b.reject(try[i].Key, "the HSM wrapped it, but did not open it again", failure)
			continue
		}
		b.tried.add(b.slot, k.Fingerprint()+b.under.ID)
		good = append(good, k)
	}

	return good, nil
}

// reject leaves out a key that could not be restored from the backup, and logs why.
func (b *slotBackup) reject(k hsm.Key, why string, err error) {
	b.h.Log.Error("a key is not in the backup, because it could not be restored from there", "slot", b.slot, "key", k.Name(), "error", err)
	b.leaveOut(withCall(why, err))
	b.noteRefusal(keyforms.Fingerprint(k), err)
}
