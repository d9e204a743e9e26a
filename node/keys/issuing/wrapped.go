package issuing

import (
	"context"
	"crypto"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/keys/importkeys"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// The lengths of an AES-256 key in the second part of a file.
const (
	maxWrappedAES  = 40 // under RFC 5649. Each private key is longer
	maxPaddedAES   = 48 // padded as in PKCS #7, and then under RFC 3394
	maxWrappedText = 80 // as hexadecimal text with a line end. Few private keys are as short
)

// rawByRFC5649 says how an AES key must be wrapped.
const rawByRFC5649 = "Wrap the raw bytes of the AES key by RFC 5649 (CKM_AES_KEY_WRAP_KWP)"

// A wrappedImport is a key from another system on its way into a token.
type wrappedImport struct {
	slot, node string
	file       []byte
	checkValue []byte      // nil for a private key
	key        hsm.Key     // to create; for an AES key, prove adds the size and the check value
	hash       crypto.Hash // as the user has named it, or 0; prove sets it
	importKey  hsm.Key     // prove sets it
	inOneStep  bool        // the HSM opens both parts of the file in one call
}

// UploadWrapped imports a key that another system has wrapped for an import key of this node's token. It is the same act as Upload.
//
// The key first proves itself as a session object. So nobody approves a file that does not open, and the act can name an AES key.
func (i *Issuing) UploadWrapped(ctx context.Context, caller callers.Caller, slot string, n NewKey, wrapped keywrap.WrappedKey) (Created, error) {
	if err := state.Authorize(i.h.State(), caller.Actor, i.h.Name(), model.MayManageKeys, slot); err != nil {
		return Created{}, err
	}

	w, err := i.readWrapped(slot, &n, wrapped)
	if err != nil {
		return Created{}, err
	}

	if err := w.checkNotRepeated(i.h.State()); err != nil {
		return Created{}, err
	}

	held, err := i.ImportKeys.Hold(ctx, slot)
	if err != nil {
		return Created{}, err
	}
	defer held.Release()

	if err := w.prove(ctx, held); err != nil {
		return Created{}, err
	}
	fingerprint := keyforms.Fingerprint(w.key)
	present := i.h.State().Keys[slot][w.node].List().Has(fingerprint)
	local.Show(caller, fateOfImportKey(held.EndsWith(fingerprint)))

	store := func(ctx context.Context, key hsm.Key) error {
		w.key = key
		if err := held.Opened(ctx, w.importKey, fingerprint, w.digest()); err != nil {
			return err
		}
		if err := w.store(ctx, held.Token); err != nil {
			return err
		}
		i.h.Fault("wrapped import: stored")
		return nil
	}

	made, err := i.upload(ctx, caller, slot, n, w.key, "wrapped by another system", func(*hsm.Token) (storeFunc, error) { return store, nil })
	if present && acts.IsRefusal(err) && !local.IsDryRun(caller) {
		return made, i.refuseRepeated(ctx, held, &w, err)
	}
	if err != nil || !held.EndsWith(fingerprint) {
		return made, err
	}

	if err := held.End(context.WithoutCancel(ctx), w.importKey); err != nil {
		made.Warning = fmt.Sprintf("The import key may not be destroyed yet (%v). The node tries again. Until then, keep the wrapped file to yourself.", err)
		return made, nil
	}
	made.ImportKeyEnded = true
	return made, nil
}

// fateOfImportKey says in the review of an import whether its import key ends.
func fateOfImportKey(ends bool) local.Consequence {
	if ends {
		return local.Consequence{Kind: local.Final, Subject: "The import key is destroyed",
			Text: "The key is then in a key domain, so other files that were wrapped for this import key no longer open"}
	}
	return local.Consequence{Kind: local.Next, Subject: "The import key stays",
		Text: "Until this import key expires or is destroyed, the file and the authentication code of the token yield the key"}
}

// store puts the key on the token.
func (w *wrappedImport) store(ctx context.Context, token *hsm.Token) error {
	if err := w.unwrap(ctx, token, (*hsm.Import).Unwrap); err != nil {
		return w.explain(err)
	}
	return nil
}

// readWrapped validates the input of an import. It completes the purpose in n.
func (i *Issuing) readWrapped(slot string, n *NewKey, wrapped keywrap.WrappedKey) (w wrappedImport, err error) {
	w = wrappedImport{slot: slot, node: i.h.Name()}
	if w.file, err = keywrap.Decode(wrapped.Wrapped); err != nil {
		return w, fieldError{"wrapped", invalid("%v", err)}
	}
	if w.hash, err = keywrap.ParseHash(wrapped.Hash); err != nil {
		return w, invalid("%v", err)
	}
	if (len(wrapped.Public) == 0) == (wrapped.CheckValue == "") {
		return w, fieldError{"public", invalid("give either the public key or certificate of a private key, or the check value of an AES key")}
	}

	if wrapped.CheckValue != "" {
		if w.checkValue, err = keywrap.ParseCheckValue(wrapped.CheckValue); err != nil {
			return w, fieldError{"check_value", invalid("%v", err)}
		}
		w.key, err = importedAES(n)
		return w, err
	}

	public, err := keywrap.ParsePublic(wrapped.Public)
	if err != nil {
		return w, fieldError{"public", invalid("%v", err)}
	}
	for _, c := range public.Certificates {
		if n.Kind == "" && public.Certifies(c) {
			n.Kind = KindFor(c, "")
		}
	}

	u := UploadedKey{NewKey: *n, Public: public.DER}
	if parsed, err := pubkey.Parse(public.DER); err == nil { // a fingerprint needs the usual encoding
		u.Public = parsed.DER()
	}
	w.key, err = u.key(false)
	return w, err
}

// importedAES validates n and returns the key to create, which may do what a new AES key may.
func importedAES(n *NewKey) (hsm.Key, error) {
	if n.Kind != "" && n.Kind != model.UseOther {
		return hsm.Key{}, fieldError{"use", invalid("an AES key cannot be for a CA or an OCSP responder")}
	}

	n.Kind = model.UseOther
	n.Decrypt = false // an AES key decrypts without this option
	id, err := n.checkNames()
	return hsm.Key{Class: hsm.SecretKey, Type: hsm.AES, ID: id, Label: n.Label, Usage: hsm.SecretUsage(hsm.AES), Sensitive: true, Extractable: true}, err
}

// prove finds the import key and the hash that open the file, and verifies the key in it. It stores nothing.
func (w *wrappedImport) prove(ctx context.Context, held *importkeys.Held) error {
	token := held.Token
	importKeys, err := held.Valid(ctx)
	if err != nil {
		return err
	}
	if len(importKeys) == 0 {
		return fieldError{"wrapped", acts.Refuse("slot %q has no import key on %s: it has expired or was destroyed, or another node has created it. "+
			"Import the file on that node, or create a new import key and wrap the key again", w.slot, w.node)}
	}

	hashes, err := importkeys.Hashes(ctx, token, importKeys[0])
	if err != nil {
		return err
	}
	named := w.hash
	if err := importkeys.CheckHash(w.slot, named, hashes); err != nil {
		return err
	}

	var failed error = hsm.BadCiphertext
	for _, importKey := range importKeys {
		w.importKey = importKey
		for _, hash := range hashes {
			w.hash = hash
			switch err := w.unwrap(ctx, token, (*hsm.Import).Verify); {
			case errors.Is(err, hsm.BadCiphertext):
			case errors.Is(err, hsm.BadWrapped): // with CKM_RSA_AES_KEY_WRAP, another import key may still fit
				failed = err
			case err != nil:
				return w.explain(err)
			case named != 0 && named != w.hash:
				return acts.Refuse("the file was wrapped with %s, and not with %s: name that hash, or none", w.hash, named)
			default:
				return nil
			}
		}
	}

	if errors.Is(failed, hsm.BadWrapped) {
		return w.explain(failed)
	}
	return fieldError{"wrapped", acts.Refuse("no import key of slot %q on %s opens the file. "+
		"It was probably wrapped for an expired import key or that of another node, or with another hash. "+
		"This HSM needs %s for both RSA-OAEP and MGF1, and no label", w.slot, w.node, keywrap.Spell(importkeys.HashNames(hashes)...))}
}

// An importStep is hsm.Import.Verify or hsm.Import.Unwrap.
type importStep func(*hsm.Import, context.Context, []byte, []hsm.Incoming) ([]hsm.Arrived, error)

// unwrap opens the file with w.importKey and w.hash, and passes its key to step.
func (w *wrappedImport) unwrap(ctx context.Context, token *hsm.Token, step importStep) error {
	return token.Live(w.importKey).Use(ctx, func(token *hsm.Token, importKey hsm.Key) error {
		opened, incoming, err := token.OpenWrapped(ctx, importKey, w.hash, w.file, w.checkValue)
		if err != nil {
			return err
		}
		defer opened.Close()

		w.inOneStep = len(incoming.Head) > 0
		if w.checkValue != nil {
			w.key.Bits = incoming.Bits
			w.key.Check = incoming.Check
		}
		incoming.Key = w.key

		challenge := make([]byte, 32)
		rand.Read(challenge)
		arrived, err := step(opened, ctx, challenge, []hsm.Incoming{incoming})
		if err == nil && arrived[0].Err != nil { // not a nil *hsm.Error
			return arrived[0].Err
		}
		return err
	})
}

// explain names the likely cause of a failure after the first part of the file has opened.
func (w *wrappedImport) explain(err error) error {
	isAES := w.checkValue != nil
	rest := len(w.file) - importkeys.Bits/8
	e, _ := errors.AsType[*hsm.Error](err)

	switch code := hsm.CodeOf(err); {
	case code == hsm.NotProved && isAES:
		return fieldError{"check_value", acts.Refuse("the AES key in the file has another check value, and was not imported. " +
			"Check that both belong to the same key, and that its raw bytes were wrapped, not hexadecimal or base64 text")}
	case code == hsm.NotProved:
		return fieldError{"public", acts.Refuse("the private key in the file does not belong to this public key or certificate, and was not imported. " +
			"Check that both files are for the same key")}
	case code == hsm.Unsupported && e != nil:
		return acts.Refuse("the HSM cannot take this %s key: %s", w.key.Kind(), e.Detail)
	case code != hsm.BadWrapped:
		return err
	case rest < 24 || rest%8 != 0:
		return fieldError{"wrapped", acts.Refuse("the file is incomplete, or has extra bytes: the AES key under RSA-OAEP must be followed by the key under RFC 5649")}
	case isAES && rest > maxWrappedAES:
		return tooLongForAES(rest)
	case !isAES && rest <= maxWrappedAES:
		return fieldError{"public", acts.Refuse("the file is too short for a private key. For an AES key, give its check value instead of a public key")}
	case w.inOneStep:
		return fieldError{"wrapped", acts.Refuse("the HSM cannot open the file, and does not say which part is wrong. "+
			"It was probably wrapped for another import key, or not with SHA-256. It may also be damaged, or have no %s key", w.key.Kind())}
	case isAES:
		return fieldError{"wrapped", acts.Refuse("the second part of the file does not open. It is damaged, or is wrapped by RFC 3394. " + rawByRFC5649)}
	}
	return fieldError{"wrapped", acts.Refuse("the HSM finds no %s key in the second part of the file. "+
		"The key is probably of another type, or is not PKCS #8 in DER, wrapped with padding (RFC 5649). The file may also be damaged", w.key.Kind())}
}

// tooLongForAES names the likely cause if the second part of a file has more bytes than a wrapped AES key.
func tooLongForAES(size int) error {
	switch {
	case size <= maxPaddedAES:
		return fieldError{"wrapped", acts.Refuse("the second part of the file has 8 bytes too many. The key was padded and then wrapped by RFC 3394, " +
			"as some HSMs do for CKM_AES_KEY_WRAP_PAD, or it was wrapped as text with a line end. " + rawByRFC5649)}
	case size <= maxWrappedText:
		return fieldError{"wrapped", acts.Refuse("the key in the file is too long, probably because it was wrapped as hexadecimal or base64 text. " +
			rawByRFC5649 + ". For a private key, give its public key instead of a check value")}
	}
	return fieldError{"check_value", acts.Refuse("the file is too long for an AES key. " +
		"For a private key, give its public key or certificate instead of a check value")}
}
