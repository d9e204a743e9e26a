package export

import (
	"cmp"
	"context"
	"crypto"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keywrap"
)

// A Request names a key to export.
type Request struct {
	Slot      string
	Key       string // its label, ID or fingerprint
	Recipient string // needed only if several exports of the key are open
	Hash      string // of RSA-OAEP; SHA-256 if empty
}

// A Wrapped is an exported key, with what its recipient needs to import it.
type Wrapped struct {
	Slot        string `json:"slot"`
	Key         string `json:"key"` // fingerprint
	Label       string `json:"label"`
	Type        string `json:"type"`
	Recipient   string `json:"recipient"`
	Fingerprint string `json:"recipient_fingerprint"` // the SHA-256 of the recipient's public key
	Hash        string `json:"hash"`                  // of RSA-OAEP and MGF1
	Data        []byte `json:"wrapped"`               // a fresh AES key under RSA-OAEP, followed by the key under RFC 5649
	Public      []byte `json:"public_key,omitempty"`  // of a private key, as a DER SubjectPublicKeyInfo
	CheckValue  string `json:"check_value,omitempty"` // of an AES key, in hexadecimal
}

// AzureHash is the only hash of RSA-OAEP that Azure Key Vault takes.
const AzureHash = "sha1"

// SuitsAzure reports whether Azure Key Vault can open a file with a hash. Its .byok files have no field for another one.
func SuitsAzure(name string) bool {
	hash, err := keywrap.ParseHash(name)
	return err == nil && hash == crypto.SHA1
}

// OpenFor returns the exports of a slot's key that are open at a time.
func OpenFor(s *state.State, slot, fp string, now time.Time) []model.Export {
	return slices.DeleteFunc(state.OpenExports(s, now), func(e model.Export) bool { return e.Slot != slot || !slices.Contains(e.Keys, fp) })
}

// Export wraps a key of this node's token for the recipient of an open export. Whatever can be foreseen is refused before the act begins,
// because the recipient stays on record from then on.
func (x *Exports) Export(ctx context.Context, caller callers.Caller, r Request) (Wrapped, error) {
	hash, err := keywrap.ParseHash(cmp.Or(r.Hash, keywrap.HashName(crypto.SHA256)))
	if err != nil {
		return Wrapped{}, model.About("hash", model.Errorf(model.Invalid, "%v", err))
	}
	fp, err := x.findKey(ctx, caller.Actor, r.Slot, r.Key)
	if err != nil {
		return Wrapped{}, err
	}
	e, err := x.choose(r, fp)
	if err != nil {
		return Wrapped{}, err
	}

	w := Wrapped{Slot: r.Slot, Key: fp, Label: x.h.State().LastKnown(r.Slot, x.h.Name(), fp).Label, Recipient: e.Recipient, Hash: keywrap.HashName(hash)}
	if e.Public == nil { // the cluster refuses an act without a recipient, and records the attempt
		return Wrapped{}, x.h.Acts.DoAs(ctx, caller, x.begin(caller, w), func() error { return acts.Refuse("no export of the key is open") })
	}

	token, key, err := x.onToken(ctx, r.Slot, fp)
	if err != nil {
		return Wrapped{}, err
	}
	if err := x.checkHash(ctx, token, hash); err != nil {
		return Wrapped{}, err
	}

	w.Fingerprint = model.RecipientFingerprint(e.Public)
	w.Type = key.Kind()
	w.Public = key.Public
	err = x.h.Acts.DoAs(ctx, caller, x.begin(caller, w), func() error {
		return token.Live(key).Use(ctx, func(t *hsm.Token, k hsm.Key) error {
			data, check, err := t.WrapFor(ctx, k, e.Public, hash)
			x.h.Fault("export: wrapped")
			w.Data = data
			w.CheckValue = hex.EncodeToString(check)
			return err
		})
	})
	if err != nil {
		return Wrapped{}, err
	}
	return w, nil
}

// begin returns the first record of the act that produces w.
func (x *Exports) begin(caller callers.Caller, w Wrapped) *commands.BeginAct {
	act := acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: "key.export", Object: "slot/" + w.Slot,
		Key: model.ActKey{Fingerprint: w.Key, Label: w.Label}, Kinds: []string{x.h.State().KeyKind(w.Slot, w.Key)},
		Detail: fmt.Sprintf("to the recipient %q (SHA-256 %s), with %s: key %q (fingerprint %s) on node/%s",
			w.Recipient, w.Fingerprint, w.Hash, acts.Clipped(w.Label), acts.Short(w.Key), x.h.Name())}
	begin := act.Begin("")
	begin.Recipient = w.Fingerprint
	return begin
}

// choose returns the export that a request means, or the zero value if none of the key is open.
// The cluster decides again when the act begins, by the leader's clock.
func (x *Exports) choose(r Request, fp string) (model.Export, error) {
	s := x.h.State()
	if err := Check(s, r.Slot, fp); err != nil {
		return model.Export{}, err
	}

	open := OpenFor(s, r.Slot, fp, x.h.Now())
	var names []string
	for _, e := range open {
		if e.Recipient == r.Recipient || (r.Recipient == "" && len(open) == 1) {
			return e, nil
		}
		names = append(names, fmt.Sprintf("%q", e.Recipient))
	}

	if len(open) == 0 {
		return model.Export{}, nil
	}
	return model.Export{}, model.About("recipient", acts.Refuse("name the recipient for which an export of the key is open: %s", strings.Join(names, " or ")))
}

// onToken returns this node's copy of a key, as the token describes it now.
func (x *Exports) onToken(ctx context.Context, slot, fp string) (*hsm.Token, hsm.Key, error) {
	token, err := x.slots.Token(slot)
	if err != nil {
		return nil, hsm.Key{}, err
	}
	objects, err := token.Objects(ctx, 0, true) // another program may have sealed it since the last scan
	if err != nil {
		return nil, hsm.Key{}, fmt.Errorf("listing the keys of slot %q: %w", slot, err)
	}

	key := keyforms.ByFingerprint(objects, []string{fp})[fp]
	if key.Class == "" {
		return nil, key, acts.Refuse("%s does not have the key: export it on a node that has it", x.h.Name())
	}
	if why := keyforms.Obstacle(key); why != "" {
		return nil, key, acts.Refuse("the key %s cannot be exported on %s: %s", key.Name(), x.h.Name(), coverage.ObstacleWords(why))
	}
	return token, key, nil
}

// Hashes returns the names of the hashes with which this node's token of a slot can wrap keys, the preferred one first.
func (x *Exports) Hashes(ctx context.Context, slot string) ([]string, error) {
	token, err := x.slots.Token(slot)
	if err != nil {
		return nil, err
	}
	return x.hashesOf(ctx, token)
}

// hashesOf is Hashes for a token. It refuses one that has none.
func (x *Exports) hashesOf(ctx context.Context, token *hsm.Token) (names []string, err error) {
	usable, err := token.ExportHashes(ctx)
	if err != nil {
		return nil, fmt.Errorf("testing how the HSM wraps keys: %w", err)
	}
	if len(usable) == 0 {
		return nil, acts.Refuse("the HSM of %s cannot wrap keys with RSA-OAEP and RFC 5649: use a node with another HSM, or the HSM's own tools", x.h.Name())
	}

	for _, h := range usable {
		names = append(names, keywrap.HashName(h))
	}
	return names, nil
}

// checkHash refuses a hash that the token cannot use. It never chooses another one, because the recipient expects this one.
func (x *Exports) checkHash(ctx context.Context, token *hsm.Token, hash crypto.Hash) error {
	names, err := x.hashesOf(ctx, token)
	if err != nil || slices.Contains(names, keywrap.HashName(hash)) {
		return err
	}
	return model.About("hash", acts.Refuse("the HSM of %s has no RSA-OAEP with %s: choose the hash %s, here and in the other system",
		x.h.Name(), keywrap.HashName(hash), strings.Join(names, " or ")))
}
