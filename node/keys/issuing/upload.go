package issuing

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage/sealing"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A UploadedKey is a private key from a file. The client has wrapped it for the token, so the daemon never has it in plaintext.
type UploadedKey struct {
	NewKey
	hsm.Carried
	Public []byte `json:"public"` // the public key, as SubjectPublicKeyInfo in DER: EC, Ed25519, ML-DSA, or RSA with at least 2048 bits
}

// Receiver returns the public key for which clients wrap the keys that they import: a P-521 point, or RSA if the HSM has no ECDH.
func (i *Issuing) Receiver(ctx context.Context, slot string) ([]byte, error) {
	k, err := i.receiver(ctx, slot)
	return k.Public, err
}

func (i *Issuing) receiver(ctx context.Context, slot string) (tokens.TransportKey, error) {
	token, err := i.slots.Token(slot)
	if err != nil {
		return tokens.TransportKey{}, err
	}

	scheme := hsm.Scheme
	opens := strings.Fields(i.h.State().Slots[slot].Seats[i.h.Name()].Opens)
	if !slices.Contains(opens, scheme) && slices.Contains(opens, hsm.SchemeRSA) {
		scheme = hsm.SchemeRSA
		if _, err := tokens.EnsureRSA(ctx, token, i.h.Name()); err != nil {
			return tokens.TransportKey{}, err
		}
	}

	keys, err := tokens.TransportKeys(ctx, token)
	if err != nil {
		return tokens.TransportKey{}, err
	}

	at := slices.IndexFunc(keys, func(k tokens.TransportKey) bool { return k.Scheme == scheme })
	if at < 0 {
		return tokens.TransportKey{}, acts.Refuse("the HSM of slot %q cannot receive private keys from files", slot)
	}
	return keys[at], nil
}

// key validates b and returns the key to create on the token. An original gets its names later, from its slot.
func (u UploadedKey) key(original bool) (hsm.Key, error) {
	public, err := pubkey.Parse(u.Public)
	if err != nil || public.Type == pubkey.X25519 {
		return hsm.Key{}, invalid("only RSA, EC, Ed25519 and ML-DSA keys can be imported")
	}
	if u.Decrypt && public.Type != pubkey.RSA && public.Type != pubkey.EC {
		return hsm.Key{}, invalid("%s keys only sign: import the key without decryption", public.Type)
	}
	if public.Type == pubkey.RSA && public.Bits < 2048 {
		return hsm.Key{}, invalid("this RSA key has %d bits, which is not secure any more: create a new key", public.Bits)
	}

	id, err := u.checkNames()
	if err != nil && !original {
		return hsm.Key{}, err
	}

	key := hsm.Key{Class: hsm.PrivateKey, Type: public.Type, Bits: public.Bits, Curve: public.Curve, ID: id, Label: u.Label, Public: u.Public,
		Usage: hsm.UseSign, Sensitive: true, Extractable: true,
		PublicObject: true, PublicUsage: hsm.UseVerify, PublicStored: hsm.Stored{ID: id, Label: u.Label}}
	if u.Decrypt {
		key.Usage |= decryptUsage(public.Type)
	}
	if u.Decrypt && public.Type == pubkey.RSA {
		key.PublicUsage |= hsm.UseEncrypt | hsm.UseWrap
	}
	if !u.Uncertified {
		key.PublicStored.Subject, _ = asn1.Marshal(pkix.Name{CommonName: clipped(u.Label, maxCommonName)}.ToRDNSequence()) // see markAwaitingCertificate
	}
	return key, nil
}

// checkNames validates the label of a key to import, and returns its ID.
func (n NewKey) checkNames() ([]byte, error) {
	if n.Label == "" {
		return nil, invalid("enter a label: programs find the key by it")
	}
	if err := CheckLabel(n.Label); err != nil {
		return nil, err
	}
	return newID(n.ID)
}

// unwrap unwraps the key in the token, which proves there that it matches the public key.
func (u UploadedKey) unwrap(ctx context.Context, token *hsm.Token, transport tokens.TransportKey, key hsm.Key) error {
	opened, err := token.Import(ctx, hsm.Envelope{Transport: transport.Ref, Ephemeral: u.Ephemeral,
		Context: hsm.CarriedContext(transport.Public, u.Ephemeral, u.Public), PackageKey: u.PackageKey, Scheme: transport.Scheme})
	if err != nil {
		return err
	}
	defer opened.Close()

	challenge := make([]byte, 32)
	rand.Read(challenge)
	arrived, err := opened.Unwrap(ctx, challenge, []hsm.Incoming{{Key: key, Blob: u.Blob}})
	if err == nil && arrived[0].Err != nil { // not a nil *hsm.Error
		err = arrived[0].Err
	}
	if e, ok := errors.AsType[*hsm.Error](err); ok && e.Code == hsm.Unsupported { // trying again does not help
		return acts.Refuse("the HSM cannot take this %s key: %s", key.Kind(), e.Detail)
	}
	if errors.Is(err, hsm.BadWrapped) { // the package key opened, so the key was wrapped for this token
		return fmt.Errorf("the HSM did not accept this %s key; check that it can unwrap this type, size or curve: %w", key.Kind(), err)
	}
	return err
}

// review shows the review of an act in a slot, for an action that changes something before it begins the act.
func (i *Issuing) review(ctx context.Context, slot string, act acts.Act) error {
	act.Permission = model.MayManageKeys
	act.Object = "slot/" + slot
	return act.Caller.Review(ctx, i.h.State(), act.Begin(model.NewID()))
}

// Upload imports a private key from a file into this node's token, which verifies it against the announced public key. If the slot has
// the key but cannot copy it, the file is its original, and needs no label: see original.go.
func (i *Issuing) Upload(ctx context.Context, caller callers.Caller, slot string, u UploadedKey) (Created, error) {
	_, original := i.originalOf(slot, u.Public)
	key, err := u.key(original)
	if err != nil {
		return Created{}, err
	}

	return i.upload(ctx, caller, slot, u.NewKey, key, "from a file", func(token *hsm.Token) (storeFunc, error) {
		transport, err := i.receiver(ctx, slot)
		return func(ctx context.Context, key hsm.Key) error { return u.unwrap(ctx, token, transport, key) }, err
	})
}

// A storeFunc puts an imported key on the token, with its final names.
type storeFunc func(context.Context, hsm.Key) error

// upload imports a key as an act. origin says in the audit log where it is from. prepare is called after the review, before the act.
func (i *Issuing) upload(ctx context.Context, caller callers.Caller, slot string, n NewKey, key hsm.Key, origin string,
	prepare func(*hsm.Token) (storeFunc, error)) (Created, error) {
	what, original, err := i.resolveImport(slot, &n, &key)
	if err != nil {
		return Created{}, err
	}

	token, err := i.slots.Token(slot)
	if err != nil {
		return Created{}, err
	}

	i.mu.Lock()
	defer i.mu.Unlock()
	if n.ID == "" && !original {
		if key.ID, err = i.defaultID(ctx, token, slot, n.Label); err != nil {
			return Created{}, err
		}
		key.PublicStored.ID = key.ID
	}

	made := i.created(slot, key)
	made.Limit = deriveWarning(made.Type, n.Decrypt)
	if original {
		made.Label = n.Label // the key may have only the label of its certificate
	}

	if err := checkNotDestroyed(i.h.State(), slot, made.Fingerprint); err != nil {
		return Created{}, err
	}

	spec := hsm.KeySpec{Type: key.Type, ID: key.ID, Label: key.Label}
	o, err := i.checkImportable(ctx, token, slot, spec, key) // now, because a dry run ends with the review
	if err != nil {
		return Created{}, err
	}

	act := acts.Act{Caller: caller, Name: "key.import", Kinds: []string{what}, Scope: model.NewScope(nil, made.Fingerprint),
		Detail: fmt.Sprintf("%s key %s (fingerprint %s), %s, on node/%s", made.Type, n.names(key.ID), acts.Short(made.Fingerprint), origin, i.h.Name())}
	keepsProtection, err := i.protectImport(slot, made.Fingerprint, n, &act)
	if err != nil {
		return Created{}, err
	}

	made.Exposure = i.showExposure(caller, slot, what, made.Type)
	if err := i.review(ctx, slot, act); err != nil { // before the token gets a transport key
		return Created{}, err
	}

	store, err := prepare(token)
	if err != nil {
		return Created{}, err
	}

	err = i.add(ctx, token, slot, "a key was imported", act, spec, key.Public, func(ctx context.Context) error {
		if err := checkNotDestroyed(i.h.State(), slot, made.Fingerprint); err != nil { // again, because the order may have come meanwhile
			return err
		}

		i.slots.Intend(made.Fingerprint, what)
		// Find this out before the import. It decides whether the key may be destroyed again if escrow fails.
		known := n.Escrow && i.knownBefore(ctx, slot, token, o, key)
		err := store(ctx, key)
		if err == nil && n.Kind != "" && key.Class == hsm.PrivateKey {
			i.recordPurpose(ctx, slot, made.Fingerprint)
		}
		if err == nil && n.Escrow {
			err = i.escrowImported(ctx, act, slot, token, key, what, known)
		}
		return err
	})

	if keepsProtection {
		made.Protection = sealing.ForOriginal(i.h.State(), slot, made.Fingerprint)
	}
	return made, err
}

// resolveImport returns the purpose of a key to import, and whether it is the original of a key in the slot. For an original, it changes n
// and key to the names that the slot has.
func (i *Issuing) resolveImport(slot string, n *NewKey, key *hsm.Key) (purpose string, original bool, err error) {
	purpose, err = i.resolvePurpose(slot, n.Kind, func(kind string) string { return kind })
	if err != nil {
		return "", false, err
	}

	held, original := i.originalOf(slot, key.Public)
	if !original {
		_, err := n.checkNames() // it may have been an original a moment ago
		return purpose, false, err
	}

	if *key, err = i.asOriginal(slot, held, *key, *n); err != nil {
		return "", false, err
	}

	n.Label = held.Label
	n.Kind = "" // the key keeps its purpose
	return i.h.State().KeyKind(slot, held.Fingerprint), true, nil
}

// checkImportable refuses a key if the token has it already, or uses its names. It returns the objects of the token.
func (i *Issuing) checkImportable(ctx context.Context, token *hsm.Token, slot string, spec hsm.KeySpec, key hsm.Key) (hsm.Objects, error) {
	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return o, err
	}
	if err := checkNotImported(slot, key, o.Keys); err != nil {
		return o, err
	}
	return o, i.checkNamesFree(ctx, token, slot, spec, key.Public)
}

// protectImport adds to the act of an import what the cluster needs to protect the key. It reports whether the key becomes non-extractable,
// as its other copies are.
func (i *Issuing) protectImport(slot, fingerprint string, n NewKey, act *acts.Act) (sealed bool, err error) {
	sealed = state.OnlySealed(i.h.State(), slot, fingerprint)
	if sealed && i.h.State().Protocol() < model.ProtocolPromises {
		return false, acts.Refuse("this key is non-extractable in slot %q, and its new copies keep that protection only once all nodes are upgraded", slot)
	}

	if n.Escrow || sealed { // the cluster protects only a key that the act names
		act.Key = model.ActKey{Fingerprint: fingerprint, Label: n.Label}
	}
	if n.Escrow {
		return sealed, i.Escrow.Prepare(slot, act)
	}
	return sealed, nil
}

// checkNotDestroyed refuses a key that the node would destroy again at once, because the order for that still stands.
func checkNotDestroyed(s *state.State, slot, fingerprint string) error {
	order, ordered := s.Destruction(slot, fingerprint)
	if !ordered {
		return nil
	}

	day := order.Time.UTC()
	return acts.Refuse("this key was destroyed in slot %q on %s, and that order would destroy it again. "+
		`Bring it back from a backup with "keyferry keys restore --destroyed", or import it into another slot. `+
		`To import it here, first let "keyferry keys forget-destroyed --before %s" forget this order and all earlier ones`,
		slot, day.Format(time.DateOnly), day.AddDate(0, 0, 1).Format(time.DateOnly))
}

// checkNotImported refuses a key that is among those of a token. The reason acts.KeyImported says that it has the same label there.
func checkNotImported(slot string, key hsm.Key, onToken []hsm.Key) (refusal error) {
	for _, k := range onToken {
		if !bytes.Equal(k.Public, key.Public) || !bytes.Equal(k.Check, key.Check) {
			continue
		}

		refusal = acts.Refuse("this key is already in slot %q, with the label %q", slot, hsm.Shown(k.Label))
		if k.Label == key.Label {
			return acts.Because(acts.KeyImported, refusal)
		}
	}
	return refusal
}

// decryptUsage returns the usage that a key of this type needs to decrypt.
func decryptUsage(kind string) hsm.Usage {
	if kind == pubkey.RSA {
		return hsm.UseDecrypt | hsm.UseUnwrap
	}
	return hsm.UseDerive
}
