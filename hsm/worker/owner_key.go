package worker

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A family moves key pairs between devices of one maker, under a wrapping key that their owner has put on each. It is made for one
// session, and is called with the lock held for writing. It never creates, changes or reads a wrapping key.
type family interface {
	// wrappingKeys lists those of the token. Their names lack the prefix for the family.
	wrappingKeys() ([]hsm.FoundKey, error)
	// wrap returns a blob that only this family reads.
	wrap(under hsm.FoundKey, k hsm.Key) ([]byte, error)
	// testKey wraps a new P-256 key that may sign, and removes it. public is its SubjectPublicKeyInfo.
	testKey(under hsm.FoundKey) (blob, public []byte, err error)
	// unwrap opens k.Blob in a free place, and calls prove. With keep, a proved key stays, with its names and its public key. Nothing
	// else stays, or the journal has it. If the token has the key and no place for a test copy, the original proves itself instead.
	unwrap(under hsm.FoundKey, k hsm.Incoming, keep bool, prove func(signer) error) (original bool, err error)
	// sweep removes what a journal entry with a Place proves to be left over.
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

// foundKeys lists the wrapping keys of a token. The caller holds the lock for writing.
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

// withWrappingKey runs f with a wrapping key, under the lock.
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

// testWrappingKey opens the test key of a wrapping key, which it creates first if there is none.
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

// verifyWrappingKey proves that a wrapping key is the chosen one, and not another with its name. That writes to the device, so it is
// repeated only after a login, or when the wrapping key was replaced.
func (t *openToken) verifyWrappingKey(f family, found hsm.FoundKey, k hsm.WrappingKey) error {
	both := fmt.Sprint(found, k)
	if t.verifiedWrappingKey == both {
		return nil
	}
	test := hsm.Incoming{Blob: k.Blob, Key: hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256", Label: hsm.Temporary, Public: k.Public, Usage: hsm.UseSign}}
	_, err := unwrapAndVerify(f, found, test, false, challenge())
	if err == nil {
		t.verifiedWrappingKey = both
	}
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
		tr.scheme, tr.wrappingKey = hsm.SchemeOwner, a.Key
		return w.noteExistingObjects(tr)
	})
	return hsm.OpenedReply{Session: id}, err
}

// wrapWithOwnerKey is wrapKeys for hsm.SchemeOwner.
func (w *worker) wrapWithOwnerKey(tr *transfer, keys []hsm.Ref) (reply hsm.WrapReply, err error) {
	tr.token.cacheLock.Lock()
	listed := slices.Clone(tr.token.cache.reply.Keys)
	tr.token.cacheLock.Unlock()
	for _, r := range keys {
		if _, err := w.handleOf(r); err != nil {
			return reply, err
		}
		one := hsm.Wrapped{Under: tr.wrappingKey.Name}
		if err := w.withWrappingKey(tr.session, one.Under, func(f family, found hsm.FoundKey) error {
			err := tr.token.verifyWrappingKey(f, found, tr.wrappingKey)
			switch i := slices.IndexFunc(listed, func(k hsm.Key) bool { return k.Ref == r }); {
			case err != nil:
				return err
			case i < 0:
				err = &hsm.Error{Code: hsm.NoKey}
			case !listed[i].Extractable: // a card would wrap it
				err = &hsm.Error{Code: hsm.NotExtractable}
			default:
				if err = checkProvable(listed[i]); err == nil {
					one.Blob, err = f.wrap(found, listed[i])
				}
			}
			if isTransient(err) { // which says nothing about this key
				return err
			}
			one.Err, _ = failure("", err).(*hsm.Error)
			return nil
		}); err != nil {
			return reply, failure("token "+tr.serial, err)
		}
		reply.Keys = append(reply.Keys, one)
	}
	return reply, nil
}

// checkProvable refuses a key that could not prove itself. A blob fixes the usages, so there is no copy that may sign in its place.
func checkProvable(k hsm.Key) error {
	if !k.SignsProof() {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "under a wrapping key, Keyferry copies only key pairs that may sign, and RSA keys only if they allow PKCS #1 v1.5",
			Advice: "Copy this key with the maker's tools"}
	}
	kt, _ := keyTypeOf(k.Type)
	return checkCopyableType(kt)
}

// unwrapWithOwnerKey imports keys by hsm.SchemeOwner, or only tries them.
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
	if tr.addedCompanions = nil; err == nil && keep && !w.profile.OnCard() { // see hsm.Import.Finish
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
