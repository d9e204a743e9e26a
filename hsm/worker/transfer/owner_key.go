// This file copies keys under the owner's wrapping key (hsm.SchemeOwner). Some devices wrap keys only in their maker's format,
// under a key that the owner has loaded into each of them. A family is the adapter for the devices of one maker: see yubihsm.go
// and schsm.go. A wrapping key is recognized by its test key, a throwaway key pair that was wrapped under it: a device that can
// unwrap the test key and sign with it has the same wrapping key.

package worker

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A family wraps and unwraps key pairs in the format of one maker. A value serves one session, and its methods are called with
// worker.lock held for writing. It never creates, changes or reads a wrapping key.
type family interface {
	// wrappingKeys lists the wrapping keys on the token. Their names lack the prefix for the family, which foundKeys adds.
	wrappingKeys() ([]hsm.FoundKey, error)
	// wrap wraps a key, in a format that only this family reads.
	wrap(under hsm.FoundKey, k hsm.Key) ([]byte, error)
	// testKey generates a P-256 signing key, wraps it and removes it. public is its SubjectPublicKeyInfo.
	testKey(under hsm.FoundKey) (blob, public []byte, err error)
	// unwrap unwraps k.Blob into an unused key number of the device, and calls prove, which makes the key sign. If keep is set and
	// prove succeeds, the key stays, with its ID, label and public key. Anything else is removed, or is in the journal. If the
	// token already has the key and cannot hold a test copy, prove gets the existing key, and original is true.
	unwrap(under hsm.FoundKey, k hsm.Incoming, keep bool, prove func(signer) error) (original bool, err error)
	// sweep removes what an interrupted call has left at the key number e.Place, if the journal entry proves that it is ours.
	sweep(e *journalEntry) error
}

// A signer signs with a key that may have no handle yet.
type signer func(m hsm.Mechanism, data []byte) ([]byte, error)

// family returns the adapter for the module's devices, or nil.
func (w *worker) family(s pkcs11.SessionHandle) (family, error) {
	switch w.profile.Family {
	case hsm.FamilyYubiHSM:
		return yubiHSM{w.alreadyLocked(), s}, nil
	case hsm.FamilySmartCardHSM:
		c, err := w.lib.cardOf(s)
		if c == nil {
			return nil, err
		}
		return c, nil
	}
	return nil, nil
}

// foundKeys lists the wrapping keys of a token. The caller holds worker.lock for writing.
func (w *worker) foundKeys(s pkcs11.SessionHandle) ([]hsm.FoundKey, error) {
	f, err := w.family(s)
	if f == nil {
		return nil, err
	}
	found, err := f.wrappingKeys()
	for i := range found {
		found[i].Name = w.profile.Family + ":" + found[i].Name
	}
	return found, err
}

// withWrappingKey finds the wrapping key with a name, and runs f with it. It holds worker.lock for writing.
func (w *worker) withWrappingKey(s pkcs11.SessionHandle, name string, f func(family, hsm.FoundKey) error) error {
	return w.withWriteLock(func() error {
		found, err := w.foundKeys(s)
		switch i := slices.IndexFunc(found, func(k hsm.FoundKey) bool { return k.Name == name }); {
		case err != nil:
			return err
		case i >= 0:
			adapter, err := w.family(s)
			if err != nil {
				return err
			}
			return f(adapter, found[i])
		case hsm.FamilyOf(name) != w.profile.Family:
			return &hsm.Error{Code: hsm.NoWrappingKey, Detail: "it is another kind of HSM", Advice: "Use a " + hsm.DevicesOf(name)}
		}

		return &hsm.Error{Code: hsm.NoWrappingKey, Advice: fmt.Sprintf("Load %s from its shares with the maker's tools", name)}
	})
}

func (w *worker) wrappingKeys(a hsm.TokenArgs) (reply hsm.FoundReply, err error) {
	err = w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		return w.withWriteLock(func() (err error) {
			reply.Keys, err = w.foundKeys(s)
			return cmp.Or(t.checkCard(), err)
		})
	})
	return reply, failure("token "+a.Serial, err)
}

// testWrappingKey verifies a wrapping key by its test key. It first creates the test key if the request has none.
func (w *worker) testWrappingKey(a hsm.UnderArgs) (hsm.WrappingKey, error) {
	k := a.Key
	err := w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		if err := t.checkCard(); err != nil {
			return err
		}
		return w.withWrappingKey(s, k.Name, func(f family, found hsm.FoundKey) (err error) {
			if k.Blob == nil {
				if k.Blob, k.Public, err = f.testKey(found); err != nil {
					return err
				}
			}
			return t.verifyWrappingKey(f, found, k)
		})
	})

	return k, failure("", err)
}

// verifyWrappingKey proves by the test key that a wrapping key is the chosen one, and not another with the same name. That writes
// to the device, so it is repeated only after a login, or when the wrapping key was replaced.
func (t *openToken) verifyWrappingKey(f family, found hsm.FoundKey, k hsm.WrappingKey) error {
	both := fmt.Sprint(found, k)
	if t.verifiedWrappingKey == both {
		return nil
	}

	err := verifyTestKey(f, found, k)
	if hsm.CodeOf(err) == hsm.Occupied {
		err = verifyWithTakenNumber(f, found, k, err)
	}

	if err == nil {
		t.verifiedWrappingKey = both
	}
	return err
}

// verifyWithTakenNumber proves a wrapping key although the device has answered, with the error occupied, that the number of its test key is
// taken. That number is inside the blob, so the device has opened the blob. This counts only if it refuses a damaged blob differently, because a
// module may have one return value for both. A new test key then shows that unwrapped keys sign.
func verifyWithTakenNumber(f family, found hsm.FoundKey, k hsm.WrappingKey, occupied error) (err error) {
	damaged := k
	damaged.Blob = slices.Clone(k.Blob)
	damaged.Blob[len(damaged.Blob)-1] ^= 1
	if err := verifyTestKey(f, found, damaged); hsm.CodeOf(err) != hsm.NoWrappingKey {
		return cmp.Or(err, occupied)
	}

	if k.Blob, k.Public, err = f.testKey(found); err != nil {
		return err
	}
	return verifyTestKey(f, found, k)
}

// verifyTestKey unwraps the test key of a wrapping key, makes it sign, and removes it.
func verifyTestKey(f family, found hsm.FoundKey, k hsm.WrappingKey) error {
	test := hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256", Label: hsm.Temporary, Public: k.Public, Usage: hsm.UseSign}
	_, err := unwrapAndVerify(f, found, hsm.Incoming{Blob: k.Blob, Key: test}, false, challenge())
	return err
}

// unwrapAndVerify unwraps a key, and verifies its signature of a challenge.
func unwrapAndVerify(f family, under hsm.FoundKey, k hsm.Incoming, keep bool, challenge []byte) (a hsm.Arrived, err error) {
	m, data, err := hsm.ProofInput(k.Key, challenge)
	if err != nil {
		return a, err
	}
	a.Original, err = f.unwrap(under, k, keep, func(sign signer) (err error) {
		if a.Proof, err = sign(m, data); err != nil {
			return explain(err, hsm.NotProved, "", "it does not sign: ")
		}
		return hsm.VerifyProof(k.Public, challenge, a.Proof)
	})
	a.Final = keep
	return a, err
}

// beginUnder begins an export or import by hsm.SchemeOwner.
func (w *worker) beginUnder(a hsm.UnderArgs) (hsm.OpenedReply, error) {
	id, err := w.beginTransfer(a.Serial, func(tr *transfer) error {
		tr.scheme = hsm.SchemeOwner
		tr.wrappingKey = a.Key
		return w.noteExistingObjects(tr)
	})
	return hsm.OpenedReply{Session: id}, err
}

// wrapWithOwnerKey wraps a batch of keys by hsm.SchemeOwner. The failure of one key is part of the reply.
func (w *worker) wrapWithOwnerKey(tr *transfer, keys []hsm.Ref) (reply hsm.WrapReply, err error) {
	tr.token.cacheLock.Lock()
	listed := slices.Clone(tr.token.cache.reply.Keys)
	tr.token.cacheLock.Unlock()

	for _, r := range keys {
		if _, err := w.handleOf(r); err != nil {
			return reply, err
		}

		one := hsm.Wrapped{Under: tr.wrappingKey.Name}
		err := w.withWrappingKey(tr.session, one.Under, func(f family, found hsm.FoundKey) (err error) {
			if err := tr.token.verifyWrappingKey(f, found, tr.wrappingKey); err != nil {
				return err
			}
			one.Blob, err = wrapListed(f, found, listed, r)
			if isTransient(err) { // a failure of the device, not of this key, so it ends the batch
				return err
			}
			one.Err, _ = failure("", err).(*hsm.Error)
			return nil
		})
		if err != nil {
			return reply, failure("token "+tr.serial, err)
		}
		reply.Keys = append(reply.Keys, one)
	}

	return reply, nil
}

// wrapListed finds the key r among the listed ones, and wraps it if it may be copied.
func wrapListed(f family, under hsm.FoundKey, listed []hsm.Key, r hsm.Ref) ([]byte, error) {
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
	return f.wrap(under, listed[i])
}

// checkProvable refuses a key that could not prove its identity by a signature after the import. The wrapped key fixes its usages,
// so no copy that may sign can be made for that.
func checkProvable(k hsm.Key) error {
	if !k.SignsProof() {
		return &hsm.Error{Code: hsm.Unsupported,
			Detail: "under a wrapping key, Keyferry copies only key pairs that may sign, and RSA keys only if they allow PKCS #1 v1.5",
			Advice: "Copy this key with the maker's tools"}
	}
	kt, _ := keyTypeOf(k.Type)
	return checkCopyableType(kt)
}

// unwrapWithOwnerKey imports a batch of keys by hsm.SchemeOwner. Without keep, it only verifies them and stores nothing.
func (w *worker) unwrapWithOwnerKey(tr *transfer, a hsm.UnwrapArgs, keep bool) (reply hsm.UnwrapReply) {
	for _, k := range a.Keys {
		one, err := w.unwrapOneWithOwnerKey(tr, k, keep, a.Challenge)
		one.Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
		reply.Keys = append(reply.Keys, one)
	}
	return reply
}

func (w *worker) unwrapOneWithOwnerKey(tr *transfer, k hsm.Incoming, keep bool, challenge []byte) (one hsm.Arrived, err error) {
	if n := len(k.Blob); n < 16 || n > hsm.MaxWrapped || !fits(k.Public, k.Type, k.Curve) {
		return one, &hsm.Error{Code: hsm.BadWrapped, Detail: "its length or public key is impossible"}
	}
	if err = cmp.Or(checkProvable(k.Key), checkNames(k)); err == nil && keep {
		err = w.saveIncomingAttributes(tr, k)
	}

	var certificates []createdObject
	tr.addedCompanions = nil
	if err == nil && keep && !w.profile.OnCard() { // a card takes certificates only after a restart; see hsm.Import.Finish
		certificates, err = w.storeCompanions(tr, hsm.Incoming{Key: hsm.Key{ID: k.ID}, Certificates: k.Certificates})
	}
	if err == nil {
		err = w.withWrappingKey(tr.session, tr.wrappingKey.Name, func(f family, found hsm.FoundKey) (err error) {
			one, err = unwrapAndVerify(f, found, k, keep, challenge)
			return err
		})
	}
	if err != nil {
		return hsm.Arrived{}, w.undoImport(tr, certificates, err)
	}
	return one, nil
}
