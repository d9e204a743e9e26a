// This file copies keys under the owner's wrapping key (hsm.SchemeOwner). Some devices wrap keys only in their maker's format,
// under a key that the owner has loaded into each of them. A family is the adapter for the devices of one maker
// (tokens/family.go). A wrapping key is recognized by its test key, a throwaway key pair that was wrapped under it: a device that
// can unwrap the test key and sign with it has the same wrapping key.

package transfer

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// foundKeys lists the wrapping keys of a token. The caller holds Worker.Lock for writing.
func foundKeys(w *tokens.Worker, s pkcs11.SessionHandle) ([]hsm.FoundKey, error) {
	f, err := w.Family(s)
	if f == nil {
		return nil, err
	}
	found, err := f.WrappingKeys()
	for i := range found {
		found[i].Name = w.Profile.Family + ":" + found[i].Name
	}
	return found, err
}

// withWrappingKey finds the wrapping key with a name, and runs f with it. It holds Worker.Lock for writing.
func withWrappingKey(w *tokens.Worker, s pkcs11.SessionHandle, name string, f func(tokens.Family, hsm.FoundKey) error) error {
	return w.WithWriteLock(func() error {
		found, err := foundKeys(w, s)
		switch i := slices.IndexFunc(found, func(k hsm.FoundKey) bool { return k.Name == name }); {
		case err != nil:
			return err
		case i >= 0:
			adapter, err := w.Family(s)
			if err != nil {
				return err
			}
			return f(adapter, found[i])
		case hsm.FamilyOf(name) != w.Profile.Family:
			return &hsm.Error{Code: hsm.NoWrappingKey, Detail: "it is another kind of HSM", Advice: "Use a " + hsm.DevicesOf(name)}
		}

		return &hsm.Error{Code: hsm.NoWrappingKey, Advice: fmt.Sprintf("Load %s from its shares with the maker's tools", name)}
	})
}

func WrappingKeys(w *tokens.Worker, a hsm.TokenArgs) (reply hsm.FoundReply, err error) {
	err = w.WithSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		return w.WithWriteLock(func() (err error) {
			reply.Keys, err = foundKeys(w, s)
			return cmp.Or(t.CheckCard(), err)
		})
	})
	return reply, p11.Failure("token "+a.Serial, err)
}

// TestWrappingKey verifies a wrapping key by its test key. It first creates the test key if the request has none.
func TestWrappingKey(w *tokens.Worker, a hsm.UnderArgs) (hsm.WrappingKey, error) {
	k := a.Key
	err := w.WithSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		if err := t.CheckCard(); err != nil {
			return err
		}
		return withWrappingKey(w, s, k.Name, func(f tokens.Family, found hsm.FoundKey) (err error) {
			if k.Blob == nil {
				if k.Blob, k.Public, err = f.TestKey(found); err != nil {
					return err
				}
			}
			return verifyWrappingKey(t, f, found, k)
		})
	})

	return k, p11.Failure("", err)
}

// verifyWrappingKey proves by the test key that a wrapping key is the chosen one, and not another with the same name. That writes
// to the device, so it is repeated only after a login, or when the wrapping key was replaced.
func verifyWrappingKey(t *tokens.OpenToken, f tokens.Family, found hsm.FoundKey, k hsm.WrappingKey) error {
	both := fmt.Sprint(found, k)
	if t.VerifiedWrappingKey == both {
		return nil
	}

	err := verifyTestKey(f, found, k)
	if hsm.CodeOf(err) == hsm.Occupied {
		err = verifyWithTakenNumber(f, found, k, err)
	}

	if err == nil {
		t.VerifiedWrappingKey = both
	}
	return err
}

// verifyWithTakenNumber proves a wrapping key although the device has answered, with the error occupied, that the number of its test key is
// taken. That number is inside the blob, so the device has opened the blob. This counts only if it refuses a damaged blob differently, because a
// module may have one return value for both. A new test key then shows that unwrapped keys sign.
func verifyWithTakenNumber(f tokens.Family, found hsm.FoundKey, k hsm.WrappingKey, occupied error) (err error) {
	damaged := k
	damaged.Blob = slices.Clone(k.Blob)
	damaged.Blob[len(damaged.Blob)-1] ^= 1
	if err := verifyTestKey(f, found, damaged); hsm.CodeOf(err) != hsm.NoWrappingKey {
		return cmp.Or(err, occupied)
	}

	if k.Blob, k.Public, err = f.TestKey(found); err != nil {
		return err
	}
	return verifyTestKey(f, found, k)
}

// verifyTestKey unwraps the test key of a wrapping key, makes it sign, and removes it.
func verifyTestKey(f tokens.Family, found hsm.FoundKey, k hsm.WrappingKey) error {
	test := hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256", Label: hsm.Temporary, Public: k.Public, Usage: hsm.UseSign}
	_, err := unwrapAndVerify(f, found, hsm.Incoming{Blob: k.Blob, Key: test}, false, p11.Challenge())
	return err
}

// unwrapAndVerify unwraps a key, and verifies its signature of a challenge.
func unwrapAndVerify(f tokens.Family, under hsm.FoundKey, k hsm.Incoming, keep bool, challenge []byte) (a hsm.Arrived, err error) {
	m, data, err := hsm.ProofInput(k.Key, challenge)
	if err != nil {
		return a, err
	}
	a.Original, err = f.Unwrap(under, k, keep, func(sign p11.Signer) (err error) {
		if a.Proof, err = sign(m, data); err != nil {
			return p11.Explain(err, hsm.NotProved, "", "it does not sign: ")
		}
		return hsm.VerifyProof(k.Public, challenge, a.Proof)
	})
	a.Final = keep
	return a, err
}

// BeginUnder begins an export or import by hsm.SchemeOwner.
func BeginUnder(w *tokens.Worker, a hsm.UnderArgs) (hsm.OpenedReply, error) {
	id, err := beginTransfer(w, a.Serial, func(tr *Transfer) error {
		tr.scheme = hsm.SchemeOwner
		tr.wrappingKey = a.Key
		return noteExistingObjects(w, tr)
	})
	return hsm.OpenedReply{Session: id}, err
}

// wrapWithOwnerKey wraps a batch of keys by hsm.SchemeOwner. The failure of one key is part of the reply.
func wrapWithOwnerKey(w *tokens.Worker, tr *Transfer, keys []hsm.Ref) (reply hsm.WrapReply, err error) {
	tr.Token.CacheLock.Lock()
	listed := slices.Clone(tr.Token.Cache.Reply.Keys)
	tr.Token.CacheLock.Unlock()

	for _, r := range keys {
		if _, err := w.HandleOf(r); err != nil {
			return reply, err
		}

		one := hsm.Wrapped{Under: tr.wrappingKey.Name}
		err := withWrappingKey(w, tr.Session, one.Under, func(f tokens.Family, found hsm.FoundKey) (err error) {
			if err := verifyWrappingKey(tr.Token, f, found, tr.wrappingKey); err != nil {
				return err
			}
			one.Blob, err = wrapListed(f, found, listed, r)
			if p11.IsTransient(err) { // a failure of the device, not of this key, so it ends the batch
				return err
			}
			one.Err, _ = p11.Failure("", err).(*hsm.Error)
			return nil
		})
		if err != nil {
			return reply, p11.Failure("token "+tr.Serial, err)
		}
		reply.Keys = append(reply.Keys, one)
	}

	return reply, nil
}

// wrapListed finds the key r among the listed ones, and wraps it if it may be copied.
func wrapListed(f tokens.Family, under hsm.FoundKey, listed []hsm.Key, r hsm.Ref) ([]byte, error) {
	i := slices.IndexFunc(listed, func(k hsm.Key) bool { return k.Ref == r })
	if i < 0 {
		return nil, &hsm.Error{Code: hsm.NoKey}
	}
	if !listed[i].Extractable { // a SmartCard-HSM would wrap it anyway
		return nil, &hsm.Error{Code: hsm.NotExtractable}
	}
	if err := checkProvable(listed[i]); err != nil {
		return nil, err
	}
	return f.Wrap(under, listed[i])
}

// checkProvable refuses a key that could not prove its identity by a signature after the import. The wrapped key fixes its usages,
// so no copy that may sign can be made for that.
func checkProvable(k hsm.Key) error {
	if !k.SignsProof() {
		return &hsm.Error{Code: hsm.Unsupported,
			Detail: "under a wrapping key, Keyferry copies only key pairs that may sign, and RSA keys only if they allow PKCS #1 v1.5",
			Advice: "Copy this key with the maker's tools"}
	}
	kt, _ := tokens.KeyTypeOf(k.Type)
	return checkCopyableType(kt)
}

// unwrapWithOwnerKey imports a batch of keys by hsm.SchemeOwner. Without keep, it only verifies them and stores nothing.
func unwrapWithOwnerKey(w *tokens.Worker, tr *Transfer, a hsm.UnwrapArgs, keep bool) (reply hsm.UnwrapReply) {
	for _, k := range a.Keys {
		one, err := unwrapOneWithOwnerKey(w, tr, k, keep, a.Challenge)
		one.Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)
		reply.Keys = append(reply.Keys, one)
	}
	return reply
}

func unwrapOneWithOwnerKey(w *tokens.Worker, tr *Transfer, k hsm.Incoming, keep bool, challenge []byte) (one hsm.Arrived, err error) {
	if n := len(k.Blob); n < 16 || n > hsm.MaxWrapped || !p11.PublicKeyFits(k.Public, k.Type, k.Curve) {
		return one, &hsm.Error{Code: hsm.BadWrapped, Detail: "its length or public key is impossible"}
	}
	if err = cmp.Or(checkProvable(k.Key), keymgmt.CheckNames(k)); err == nil && keep {
		err = saveIncomingAttributes(w, tr, k)
	}

	var certificates []p11.CreatedObject
	tr.addedCompanions = nil
	if err == nil && keep && !w.Profile.OnCard() { // a card takes certificates only after a restart; see hsm.Import.Finish
		certificates, err = storeCompanions(w, tr, hsm.Incoming{Key: hsm.Key{ID: k.ID, Public: k.Public}, Certificates: k.Certificates})
	}
	if err == nil {
		err = withWrappingKey(w, tr.Session, tr.wrappingKey.Name, func(f tokens.Family, found hsm.FoundKey) (err error) {
			one, err = unwrapAndVerify(f, found, k, keep, challenge)
			return err
		})
	}
	if err != nil {
		return hsm.Arrived{}, undoImport(w, tr, certificates, err)
	}
	return one, nil
}
