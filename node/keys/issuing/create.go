package issuing

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/coverage/exposure"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// NewKey says which key to create.
type NewKey struct {
	Type  string `json:"type"`         // the name of a key type that the token can create; DefaultType by default, and ignored in an import
	Label string `json:"label"`        // the label (CKA_LABEL), by which programs find the key
	ID    string `json:"id,omitempty"` // the ID (CKA_ID) in hexadecimal; by default made from the label of a key pair, and random for a secret key
	// Decrypt lets an RSA key decrypt and an EC key agree on secrets, besides signing.
	Decrypt bool `json:"decrypt,omitempty"`
	// Uncertified is true if the key gets no certificate in Keyferry, because the program that uses it has its own, or needs none.
	Uncertified bool `json:"uncertified,omitempty"`
	// Kind is the purpose of the key: model.UseCA, model.UseOCSP or model.UseOther. The default is the first of these that the
	// slot allows. AES and HMAC keys have only the last.
	Kind string `json:"use,omitempty"`
	// Escrow also puts the key into escrow. If that is not possible, no key is stored.
	Escrow bool `json:"escrow,omitempty"`
}

// names returns label and ID for the audit log. With escrow, a default ID is left out: the act may need approval, and is then repeated.
func (n NewKey) names(id []byte) string {
	if (n.Escrow && n.ID == "") || len(id) == 0 {
		return fmt.Sprintf("%q", n.Label)
	}
	return fmt.Sprintf("%q, ID %x", n.Label, id)
}

// Created describes a key that was created or imported.
type Created struct {
	Slot        string `json:"slot"`
	Node        string `json:"node"`
	Type        string `json:"type"` // such as "EC P-256"
	Label       string `json:"label"`
	ID          string `json:"id"`          // CKA_ID, in hexadecimal
	Fingerprint string `json:"fingerprint"` // identifies the key on all nodes

	NotExtractable bool `json:"not_extractable,omitempty"` // the key was created so that Keyferry can neither copy it nor back it up

	// Warning says why the new key will probably be in no backup of its node, which the offer of the slot says beforehand.
	Warning string `json:"warning,omitempty"`
	// Exposure says that people or applications can take a new CA key with the slot's authentication code, and what prevents that.
	Exposure string `json:"exposure,omitempty"`
	// Limit says why PKCS#11 clients cannot use the key as it was meant.
	Limit string `json:"limit,omitempty"`
	// Protection says how an imported key stays protected, if it was non-extractable on the tokens of its slot.
	Protection string `json:"protection,omitempty"`
	// ImportKeyEnded says that the import key of a wrapped key was destroyed, because the key is in a key domain.
	ImportKeyEnded bool `json:"import_key_ended,omitempty"`
}

// Warnings returns what the creator of a key must be told.
func (c Created) Warnings() []string {
	return slices.DeleteFunc([]string{c.Warning, c.Exposure, c.Limit}, func(warning string) bool { return warning == "" })
}

// Create creates a key pair or a secret key on this node's token. It can be copied to other nodes and into backups, but leaves the token only
// wrapped. Programs find it by label or ID, which its public key has, too.
func (i *Issuing) Create(ctx context.Context, caller callers.Caller, slot string, n NewKey) (Created, error) {
	return i.CreateWith(ctx, caller, slot, n, OnDevice{})
}

// CreateWith is Create for a key that may have to stay on its device.
func (i *Issuing) CreateWith(ctx context.Context, caller callers.Caller, slot string, n NewKey, d OnDevice) (made Created, err error) {
	token, err := i.slots.Token(slot)
	if err != nil {
		return made, err
	}

	spec, err := i.spec(ctx, caller, token, slot, n, d)
	if err != nil {
		return made, err
	}

	d.NotExtractable = !spec.Extractable // a review can have confirmed that the device allows nothing else
	if warning := i.warning(slot, spec.Kind()); warning != "" && spec.Extractable {
		local.Show(caller, local.Consequence{Kind: local.Keys, Subject: "The new key", Text: warning})
	}

	if spec.Secret() {
		n.Kind = model.UseOther
		n.Uncertified = true
	} else if n.ID == "" && len(spec.ID) > 0 { // some devices choose it
		if spec.ID, err = i.defaultID(ctx, token, slot, spec.Label); err != nil {
			return made, err
		}
	}

	what, err := i.resolvePurpose(slot, n.Kind, model.NewKeyUse)
	if err != nil {
		return made, err
	}

	var exposed string
	names := n.names(spec.ID)
	if d.NotExtractable {
		names += ", not extractable"
	} else {
		exposed = i.showExposure(caller, slot, what, spec.Kind())
	}

	act := acts.Act{Caller: caller, Name: "key.create", Kinds: []string{what}, Detail: fmt.Sprintf("%s key %s, on node/%s", spec.Kind(), names, i.h.Name())}
	if n.Escrow {
		if err := i.Escrow.Prepare(slot, &act); err != nil {
			return made, err
		}
	}

	subject := certs.Name{}.With(certs.CommonName, clipped(spec.Label, maxCommonName))
	if !n.Uncertified && token.Profile().Networked { // to set it afterwards takes two dozen round trips
		spec.PublicSubject = subject
	}

	then := i.completeNewKey(slot, act, n, spec, what, subject)
	if token.Profile().Creation == hsm.InPIVSlot {
		var key hsm.Key
		key, err = i.createInPIVSlot(ctx, token, slot, act, spec, d, then)
		made = i.created(slot, key)
	} else {
		made, err = i.Generate(ctx, slot, act, spec, then)
	}
	if err == nil && d.NotExtractable {
		made.NotExtractable = true
		i.accept(context.WithoutCancel(ctx), caller, made)
	}
	if err == nil && !d.NotExtractable {
		made.Warning = i.warning(slot, spec.Kind())
		made.Exposure = exposed
	}
	if err == nil {
		made.Limit = deriveWarning(spec.Kind(), n.Decrypt)
	}
	return made, err
}

// showExposure adds to the review that a known code can take a new key. It returns that warning, for those who see no review.
func (i *Issuing) showExposure(caller callers.Caller, slot, purpose, keyType string) string {
	warning := exposure.NewKeyWarning(i.h.State(), slot, purpose, keyType)
	if warning != "" {
		local.Show(caller, local.Consequence{Kind: local.Warning, Text: warning})
	}
	return warning
}

// completeNewKey returns what runs within the act, as soon as the key exists. what is the key's purpose.
func (i *Issuing) completeNewKey(slot string, act acts.Act, n NewKey, spec hsm.KeySpec, what string, subject certs.Name) afterCreation {
	return func(ctx context.Context, token *hsm.Token, key hsm.Key) error {
		i.slots.Intend(keyforms.Fingerprint(key), what)
		if !n.Uncertified && !slices.Equal(key.PublicStored.Subject, subject) {
			i.markAwaitingCertificate(ctx, slot, token, key, subject)
		}

		if n.Escrow {
			if err := i.Escrow.Keep(ctx, act, slot, token, key, what); err != nil {
				return err
			}
		}

		if n.Kind != "" && !spec.Secret() {
			i.settlePurpose(ctx, slot, keyforms.Fingerprint(key))
		}
		return nil
	}
}

// settlePurpose reports the purpose of a new key, and only then records that it was chosen. A scan can find the key before its purpose is
// known. The cluster then guesses one, and the record would make that guess final.
func (i *Issuing) settlePurpose(ctx context.Context, slot, fingerprint string) {
	if err := i.slots.Look(ctx, slot); err != nil { // the next scan reports the purpose
		i.h.Log.Warn("the purpose of a key was not recorded as chosen", "slot", slot, "key", fingerprint, "error", err)
		return
	}
	i.recordPurpose(ctx, slot, fingerprint)
}

// An afterCreation completes a new key, within its act.
type afterCreation = func(context.Context, *hsm.Token, hsm.Key) error

func (i *Issuing) created(slot string, key hsm.Key) Created {
	return Created{Slot: slot, Node: i.h.Name(), Type: key.Kind(), Label: key.Label, ID: hex.EncodeToString(key.ID), Fingerprint: keyforms.Fingerprint(key)}
}

// accept records that a new key is meant to stay on its device, so that it is not reported as missing on other nodes.
func (i *Issuing) accept(ctx context.Context, caller callers.Caller, made Created) {
	accept := &commands.AcceptKey{Slot: made.Slot, Key: made.Fingerprint, Label: hsm.Shown(made.Label),
		Reason: "It was created as not extractable.", NoBackup: true, Backup: model.BackupNone}
	if _, err := i.h.Cluster.Apply(ctx, accept, caller); err != nil {
		i.h.Log.Warn("a key that is not extractable was not accepted as such", "slot", made.Slot, "key", made.Fingerprint, "error", err)
	}
}

// Generate creates a key as an act, under names that no other key of the slot has. It calls the function then within the act, and destroys the
// key again if that fails.
func (i *Issuing) Generate(ctx context.Context, slot string, act acts.Act, spec hsm.KeySpec, then afterCreation) (Created, error) {
	if spec.Label == "" {
		return Created{}, invalid("enter a label: programs find the key by it")
	}
	if err := CheckLabel(spec.Label); err != nil {
		return Created{}, err
	}

	token, err := i.slots.Token(slot)
	if err != nil {
		return Created{}, err
	}

	i.mu.Lock()
	defer i.mu.Unlock()
	var key hsm.Key

	act.Creates = func() string { return keyforms.Fingerprint(key) }
	act.Claims = keyforms.NameClaims(spec.Label, nil) // also while some nodes do not know Reserves
	err = i.add(ctx, token, slot, "a key was created", act, spec, nil, func(ctx context.Context) error {
		if key, err = token.Generate(ctx, spec); errors.Is(err, hsm.BadInput) {
			return acts.Refusing(err)
		} else if err != nil {
			return fmt.Errorf("the HSM did not create the key: %w", err)
		}
		if err := then(ctx, token, key); err != nil {
			return i.undo(ctx, act.Caller, slot, token, key, err)
		}
		return nil
	})

	return i.created(slot, key), err
}

// add is change for an act that adds a key with the names in spec. It checks them before the act, so that nobody approves it in vain,
// and again within it, when no other act can take them. public is the public key of a pair that is imported.
func (i *Issuing) add(ctx context.Context, token *hsm.Token, slot, what string, act acts.Act, spec hsm.KeySpec, public []byte,
	f func(context.Context) error) error {
	if err := CheckDomainAllowsKeys(i.h.State(), slot, i.h.Name()); err != nil && !spec.Secret() {
		return err
	}
	if err := i.checkNamesFree(ctx, token, slot, spec, public); err != nil {
		return err
	}
	act.Reserves = keyforms.NameClaims(spec.Label, spec.ID)
	return i.change(ctx, slot, what, act, func(ctx context.Context) error {
		if err := i.checkNamesFree(ctx, token, slot, spec, public); err != nil {
			return err
		}
		return f(ctx)
	})
}

// CheckLabel refuses labels that users cannot read or type.
func CheckLabel(label string) error {
	switch {
	case len(label) > hsm.MaxLabel:
		return invalid("the label has %d bytes; at most %d are allowed", len(label), hsm.MaxLabel)
	case !utf8.ValidString(label) || strings.ContainsFunc(label, func(r rune) bool { return !unicode.IsPrint(r) }):
		return invalid("the label has characters that cannot be printed")
	case label != strings.TrimSpace(label):
		return invalid("the label begins or ends with a space")
	}
	return nil
}

// ErrID marks an error about the ID of a key, as opposed to its label.
var ErrID = errors.New("the ID cannot be used")

type idError struct{ error }

func (e idError) Unwrap() error        { return e.error }
func (e idError) Is(target error) bool { return target == ErrID }

// newID decodes an ID, or generates one. Eight bytes are short enough to type, and long enough to be unique.
func newID(text string) ([]byte, error) {
	if text == "" {
		id := make([]byte, 8)
		rand.Read(id)
		return id, nil
	}
	return ParseID(text)
}

// ParseID decodes the ID for a key. Its errors match ErrID.
func ParseID(text string) ([]byte, error) {
	id, err := hex.DecodeString(text)
	switch {
	case err != nil:
		return nil, idError{invalid("the ID %q is not an even number of hexadecimal digits", acts.Clipped(text))}
	case len(id) > hsm.MaxLabel:
		return nil, idError{invalid("the ID has %d bytes; at most %d are allowed", len(id), hsm.MaxLabel)}
	case identity.IsOwn(id):
		return nil, idError{invalid("IDs that begin like this are reserved for Keyferry's own keys")}
	}
	return id, nil
}

// checkNamesFree refuses names that another key of the slot has, on this token or on another node. A key pair may not get the
// ID of an unrelated certificate either. For public, see add.
func (i *Issuing) checkNamesFree(ctx context.Context, token *hsm.Token, slot string, spec hsm.KeySpec, public []byte) error {
	taken := func(node, label string, id string) error {
		switch {
		case label == spec.Label:
			return fieldError{"label", acts.Because(acts.KeyExists, acts.Refuse("a key with the label %q already exists on %s: choose another label", spec.Label, node))}
		case len(spec.ID) > 0 && id == hex.EncodeToString(spec.ID):
			return idError{acts.Because(acts.KeyExists, acts.Refuse("a key with the ID %x already exists on %s: choose another ID", spec.ID, node))}
		}
		return nil
	}

	objects, err := token.Named(ctx, hsm.NamesOf(spec.ID, spec.Label))
	if err != nil {
		return err
	}

	if _, original := i.originalOf(slot, public); original {
		return i.checkOriginalNames(objects, spec, public)
	}

	for _, k := range objects.Keys {
		if err := taken(i.h.Name(), k.Label, hex.EncodeToString(k.ID)); err != nil {
			return err
		}
	}

	held := i.h.State().Keys[slot]
	for _, node := range slices.Sorted(maps.Keys(held)) {
		for k := range held[node].List().Values() {
			if err := taken(node, k.Label, k.ID); err != nil && node != i.h.Name() {
				return err
			}
		}
	}

	if spec.Secret() {
		return nil
	}
	if err := keyforms.CheckCertificateID(i.h.State(), slot, i.h.Name(), objects.Certificates, public, spec.ID); err != nil {
		return idError{acts.Refusing(err)}
	}
	return nil
}

// markAwaitingCertificate marks a key as awaiting a certificate by setting the subject of its public key object, which is copied to other nodes. If
// the module refuses, only the reminder is lost.
func (i *Issuing) markAwaitingCertificate(ctx context.Context, slot string, token *hsm.Token, key hsm.Key, subject certs.Name) {
	if token.Profile().NoCertificates {
		i.recordAwaitingCertificate(ctx, tokenKey{node: i, slot: slot, key: key})
		return
	}
	like := key
	like.PublicStored.Subject = subject
	if err := adapt(ctx, token, hsm.Adaptation{Key: key, Like: hsm.Incoming{Key: like}}); err != nil {
		i.h.Log.Warn("the subject of a key was not written to its token", "key", key.Name(), "error", err)
	}
}

// adapt applies one adaptation to the token. The signature before it may have restarted the module of a TPM.
func adapt(ctx context.Context, token *hsm.Token, a hsm.Adaptation) error {
	return token.Live(a.Key).Use(ctx, func(token *hsm.Token, key hsm.Key) error {
		a.Key = key
		changed, err := token.Adapt(ctx, []hsm.Adaptation{a})
		if err == nil && changed[0].Err != nil {
			err = changed[0].Err
		}
		return err
	})
}

func clipped(s string, most int) string {
	if r := []rune(s); len(r) > most {
		return string(r[:most])
	}
	return s
}

// awaitsCertificate reports whether a key awaits its first certificate.
func awaitsCertificate(o hsm.Objects, k hsm.Key) bool {
	return k.Class == hsm.PrivateKey && k.PublicObject && len(k.PublicStored.Subject) > 0 && !identity.IsOwn(k.ID) &&
		!slices.ContainsFunc(o.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.ID, k.ID) })
}

// escrowImported puts a key that was just imported into escrow. If that fails, it destroys the key, unless the slot has known it before.
func (i *Issuing) escrowImported(ctx context.Context, act acts.Act, slot string, token *hsm.Token, key hsm.Key, kind string, known bool) error {
	o, err := token.Objects(ctx, 0, true)
	if err != nil {
		return err
	}

	for _, k := range o.Keys {
		if !bytes.Equal(k.ID, key.ID) || keyforms.Fingerprint(k) != keyforms.Fingerprint(key) {
			continue
		}
		if err := i.Escrow.Keep(ctx, act, slot, token, k, kind); err != nil && known {
			return fmt.Errorf("the key is imported, but not in escrow: %w. "+
				"It stays, because the slot already had a copy or a part of it. Add it to escrow on its page", err)
		} else if err != nil {
			return i.undo(ctx, act.Caller, slot, token, k, err)
		}
		return nil
	}

	return errors.New("the imported key is not on the token any more")
}

// knownBefore reports whether destroying a key after its import could take along what the import has not created: a copy on
// another node, or a certificate or public key with its ID. o is the listing of the token.
func (i *Issuing) knownBefore(ctx context.Context, slot string, token *hsm.Token, o hsm.Objects, key hsm.Key) bool {
	for _, held := range i.h.State().Keys[slot] {
		if held.List().Has(keyforms.Fingerprint(key)) {
			return true
		}
	}
	public, err := token.Public(ctx)
	for _, k := range public.Keys {
		if bytes.Equal(k.ID, key.ID) {
			return true
		}
	}
	return err != nil || slices.ContainsFunc(o.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.ID, key.ID) })
}

// undo destroys a key that was just created or imported, after the error why. Another node may already have a copy.
func (i *Issuing) undo(ctx context.Context, caller callers.Caller, slot string, token *hsm.Token, key hsm.Key, why error) error {
	fp := keyforms.Fingerprint(key)
	removed, err := token.DestroyKeys(ctx, []hsm.Key{key})
	if err == nil && removed[0].Err != nil {
		err = removed[0].Err
	}

	for node, held := range i.h.State().Keys[slot] {
		if held.List().Has(fp) && node != i.h.Name() {
			_, ordered := i.h.Cluster.Apply(ctx, &commands.DestroyKey{Slot: slot, Key: fp, Label: held.List().Get(fp).Label,
				Reason: "it could not be completed on the node that created it"}, caller)
			err = errors.Join(err, ordered)
			break
		}
	}
	if err != nil {
		return fmt.Errorf("the key %q is not complete, and could not be destroyed: %w. The reason was: %w", key.Label, err, why)
	}

	why = fmt.Errorf("there is no new key: %w", why)
	if acts.IsRefusal(why) {
		return acts.Refusing(why)
	}
	return why
}
