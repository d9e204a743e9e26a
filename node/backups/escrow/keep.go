package escrow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// receiver is the receiver name for keys in escrow.
const receiver = "escrow"

// A wrapped is the stored copy of a key: a package with one key, kept in the cluster's state instead of a file.
// Key holds the key, wrapped under a package key. PackageKey holds that package key, wrapped for the master escrow key.
type wrapped struct {
	ID         string      `json:"id"`
	Source     string      `json:"source"` // node
	Slot       string      `json:"slot"`
	Ephemeral  []byte      `json:"ephemeral"`
	PackageKey []byte      `json:"package_key"`
	Bond       []byte      `json:"bond,omitempty"` // instead of Ephemeral, where the master escrow key is an RSA key
	Key        syncpkg.Key `json:"key"`
}

// address binds the key to its place and to the master escrow key.
func (w wrapped) address(clusterID string, master []byte) rewrap.Address {
	h := syncpkg.Header{ID: w.ID, Cluster: clusterID, Source: w.Source, Slot: w.Slot}
	return rewrap.Address{Header: h, Receiver: receiver, Transport: master, Bonded: true}
}

// read decodes and validates a stored copy.
func read(e model.Escrowed) (w wrapped, err error) {
	if err = json.Unmarshal(e.Wrapped, &w); err == nil {
		err = w.Key.Validate()
	}
	if err != nil {
		return w, fmt.Errorf("what is kept of the key %q cannot be read: %w", acts.Clipped(e.Label), err)
	}
	return w, nil
}

// Prepare names the active master escrow key in an act that takes a key into escrow, so that an approval covers where the key goes.
// It refuses where a key of the slot could not be kept.
func (e *Escrow) Prepare(slot string, act *acts.Act) error {
	s := e.h.State()
	if err := s.CheckEscrow(slot, e.h.Name()); err != nil {
		return acts.Refusing(err)
	}
	if s.Slots[slot].HasWrappingKey(e.h.Name()) && !coverage.ForBackups(s.Slots[slot].Seats[e.h.Name()]) {
		return acts.Refuse("keys of slot %q cannot be in escrow, because they leave its HSM only under the slot's wrapping key: use backups instead", slot)
	}
	if !coverage.ForBackups(s.Slots[slot].Seats[e.h.Name()]) {
		return acts.Refuse("keys of slot %q cannot be in escrow, because its HSM does not wrap keys: "+
			"create the key without escrow, and see that backups of the HSM exist", slot)
	}

	act.Escrow = s.Escrow.ActiveMaster()
	master := s.Escrow.Masters[act.Escrow]
	act.Detail += fmt.Sprintf(", into escrow for the master escrow key %q (fingerprint %s) of slot %q", master.Label, acts.Short(act.Escrow), master.Slot)
	if seat := s.Slots[slot].Seats[e.h.Name()]; !slices.Contains(coverage.Schemes(seat.Sends), rewrap.SchemeOf(master.Transport())) {
		act.Detail += rewrap.Disclosure(e.deps.Admin, seat.Level)
	}
	_, err := e.opener(s, act.Escrow)
	return err
}

// actTake is the act that takes an existing key into escrow.
const actTake = "escrow.take"

// Keep takes a key on a token of this node into escrow. The copy is tested before it is recorded, so that one that does not open
// replaces nothing. It counts once the recorded copy is verified, for which Keep waits a moment.
func (e *Escrow) Keep(ctx context.Context, act acts.Act, slot string, token *hsm.Token, key hsm.Key, kind string) error {
	if key.Class == hsm.SecretKey && len(key.Check) == 0 { // for a new key, this shows only once it exists
		return acts.Refuse("the key %s cannot be in escrow: %s. Create it without escrow, or in another HSM",
			key.Name(), coverage.ObstacleWords(coverage.ObstacleCheck))
	}

	master := act.Escrow
	public := e.h.State().Escrow.Masters[master].Transport()
	if !hasFingerprint(public, master) {
		return acts.Refuse("the master escrow key %s was removed, or its public key does not match its fingerprint: activate another one", acts.Short(master))
	}

	w, err := e.wrap(ctx, slot, token, key, public)
	if err != nil {
		return err
	}
	if err := e.try(ctx, master, w); err != nil {
		return err
	}

	text, err := json.Marshal(w)
	if err != nil {
		return err
	}
	if !fitsPurpose(kind, w.Key) { // the key has just got its certificate
		kind = purposeOf(w.Key)
	}

	put := &commands.PutEscrowed{Key: keyforms.Fingerprint(key),
		Escrowed: model.Escrowed{Slot: slot, Label: label(key), Type: key.Kind(), Use: kind, Master: master, SHA256: acts.DigestHex(text), Wrapped: text}}
	put.Once = act.Name == actTake && act.Caller.Once // a key that is imported again may well have an old copy
	if _, err := e.h.Cluster.Apply(ctx, put, act.Caller); err != nil {
		return err
	}
	e.awaitVerdict(ctx, put.Key)
	return nil
}

// label returns the name of a key in escrow. Users type it, so a key without a label is named by its fingerprint.
func label(key hsm.Key) string {
	key.Label = cmp.Or(key.Label, key.Alias) // Java names only the certificate
	return cmp.Or(keyforms.Packaged(key).Label, keyforms.Fingerprint(key)[:16])
}

// wrap wraps a key inside its token.
func (e *Escrow) wrap(ctx context.Context, slot string, token *hsm.Token, key hsm.Key, master []byte) (wrapped, error) {
	s := e.h.State()
	w := wrapped{ID: syncpkg.NewID(), Source: e.h.Name(), Slot: slot}
	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return w, err
	}

	source := rewrap.Source{Token: token, Node: w.Source, Schemes: coverage.Schemes(s.Slots[slot].Seats[w.Source].Sends), Admin: e.deps.Admin}
	exp, err := source.Export(ctx, w.address(s.Cluster.ID, master))
	if err != nil {
		return w, withoutRelay(slot, err)
	}
	defer exp.Close()

	blobs, err := exp.Wrap(ctx, []hsm.Ref{key.Ref})
	if err != nil {
		return w, err
	}
	if w.Key, err = keyforms.Wrapped(key, blobs[0], keyforms.NewCertificateIndex(objects)); err != nil {
		return w, err
	}

	bundles, err := exp.Bundles(ctx, []syncpkg.Key{w.Key})
	if err != nil {
		return w, withoutRelay(slot, err)
	}

	w.Ephemeral = bundles[0].Ephemeral
	w.PackageKey = bundles[0].PackageKey
	w.Bond = bundles[0].Bond
	return w, nil
}

// withoutRelay adds the remedy to an error of the admin token as a relay.
func withoutRelay(slot string, err error) error {
	if errors.Is(err, rewrap.ErrNoRelay) {
		return acts.Refuse("slot %q: %w. Allow that mechanism on the admin token, or use another node", slot, err)
	}
	return err
}

// Drop ends the escrow of a key. The key itself stays where it is.
func (e *Escrow) Drop(ctx context.Context, caller callers.Caller, name string) error {
	fp, kept, err := find(e.h.State(), name)
	if err != nil {
		return err
	}
	return e.h.Apply(ctx, &commands.DropEscrowed{Key: fp, Label: kept.Label}, caller)
}

// Take escrows a key that is already on this node's token. If it is in escrow, the new copy has the current certificates and
// master escrow key.
func (e *Escrow) Take(ctx context.Context, caller callers.Caller, slot, fingerprint string) error {
	if err := e.h.State().CheckReplaceEscrowed(fingerprint); err != nil {
		return acts.Refusing(views.ConcealRefusal(e.h.State(), err, caller.Actor))
	}

	kind := e.h.State().KeyKind(slot, fingerprint)
	if kind == model.UseEscrow {
		return acts.Refuse("a master escrow key cannot be in escrow: make sure that it is on several nodes and in your backups")
	}

	token, err := e.deps.Slots.Token(slot)
	if err != nil {
		return err
	}

	objects, err := token.Objects(ctx, 0, true) // usage flags and dates may have changed unnoticed
	if err != nil {
		return err
	}

	for _, k := range objects.Keys {
		if keyforms.Fingerprint(k) != fingerprint {
			continue
		}
		if why := keyforms.Obstacle(k); why != "" {
			return acts.Refuse("the key %s cannot be in escrow: %s", k.Name(), coverage.ObstacleWords(why))
		}

		act := acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: actTake, Object: "slot/" + slot,
			Detail: fmt.Sprintf("key %q (fingerprint %s) on node/%s", label(k), acts.Short(fingerprint), e.h.Name())}
		act.Key = model.ActKey{Fingerprint: fingerprint, Label: label(k)}
		if err := e.Prepare(slot, &act); err != nil {
			return err
		}
		if err := e.h.Acts.Do(ctx, act, func() error { return e.Keep(ctx, act, slot, token, k, kind) }); err != nil {
			return err
		}
		if c := coverage.EscrowCopyOf(e.h.State(), fingerprint).Newest(); c.Failed() {
			return acts.Refuse("do not rely on escrow for the key %s: its new copy %s", k.Name(), c.Words())
		}
		return nil
	}

	return acts.Refuse("%s does not have the key: do this on a node that has it", e.h.Name())
}
