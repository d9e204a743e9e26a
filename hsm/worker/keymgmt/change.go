package keymgmt

import (
	"bytes"
	"cmp"
	"maps"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// ConfirmKey reports whether a key is on the token, and refuses one that does not prove now that it is the one that was listed.
func ConfirmKey(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) (there bool, err error) {
	o, there := view[h]
	switch {
	case !there:
		return false, nil
	case o.Incomplete:
		return true, &hsm.Error{Code: hsm.NoKey, Detail: "another program is just writing it; try again"}
	case o.Class != p11.ClassOf(k.Class):
		return true, &hsm.Error{Code: hsm.NoKey, Detail: "another object stands in its place; list the token again"}
	case tokens.TypeNameOf(o) != k.Type || !bytes.Equal(o.Values[pkcs11.CKA_ID], k.ID):
		return true, p11.ErrKeyChanged()
	case k.Class == hsm.SecretKey && len(k.Check) > 0:
		if !bytes.Equal(w.AlreadyLocked().CheckValue(s, h, o), k.Check) {
			return true, p11.ErrKeyChanged()
		}
		return true, nil
	case k.Class == hsm.SecretKey || o.Kind == "":
		return true, checkUniqueNames(view, h, o)
	}
	o.Pairing = w.AlreadyLocked().Identify(s, h, o, tokens.PublicKeys(view))
	view[h] = o
	switch {
	case o.Unverified.Code != 0:
		return true, &hsm.Error{Code: hsm.InDoubt, Detail: o.Unverified.String()}
	case !bytes.Equal(o.Public, k.Public):
		return true, p11.ErrKeyChanged()
	}
	return true, nil
}

// checkUniqueNames refuses a key that goes by its names where another key has the same ones.
func checkUniqueNames(v p11.ObjectMap, h pkcs11.ObjectHandle, o p11.Object) error {
	for other, b := range v {
		same := other != h && b.Class == o.Class
		for _, a := range []uint{pkcs11.CKA_KEY_TYPE, pkcs11.CKA_ID, pkcs11.CKA_LABEL} {
			same = same && bytes.Equal(b.Values[a], o.Values[a])
		}
		if same {
			return &hsm.Error{Code: hsm.InDoubt, Detail: hsm.UnverifiedReason{Code: hsm.UnverifiedTwins}.String()}
		}
	}
	return nil
}

func Remove(w *tokens.Worker, a hsm.KeysArgs) (hsm.KeysReply, error) {
	return w.ChangeKeys(a, func(s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
		return removeOne(w, s, view, h, k)
	})
}

// removeOne removes the key first, because that is what counts if the rest fails.
func removeOne(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
	var done hsm.Changed
	there, err := ConfirmKey(w, s, view, h, k)
	if err == nil && there {
		err = MayDestroy(w)
	}
	if err == nil && there {
		err = RemoveObject(w, s, view, h)
	}
	if err != nil {
		done.Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)
		return done
	}
	if done.Gone = !there; there {
		done.Removed++
	} else if k.Unverified.Code != 0 {
		return done // nobody knows what was its own
	}
	for _, b := range orphanedCompanions(w, s, view, k) {
		if err := RemoveObject(w, s, view, b); err != nil {
			done.Left, _ = p11.Failure("what stands beside key "+k.Name(), err).(*hsm.Error)
			continue
		}
		done.Removed++
	}
	return done
}

// RemoveObject counts an object that another program removed first as removed.
func RemoveObject(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle) error {
	err := w.Lib.DestroyObject(s, h)
	if err != nil && !p11.Returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID) {
		return err
	}
	delete(view, h)
	return nil
}

// orphanedCompanions are the companions of a key that is gone, unless the token has it once more under the same ID.
func orphanedCompanions(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, k hsm.Key) []pkcs11.ObjectHandle {
	public, err := pubkey.Parse(k.Public)
	if err != nil {
		return nil
	}
	for h, o := range view {
		if o.Class != pkcs11.CKO_PRIVATE_KEY || !bytes.Equal(o.Values[pkcs11.CKA_ID], k.ID) || o.Kind != cmp.Or(public.Curve, public.Type) {
			continue
		}
		if o.Public == nil {
			o.Pairing = w.AlreadyLocked().Identify(s, h, o, tokens.PublicKeys(view))
			view[h] = o
		}
		if o.Unverified.Code != 0 || bytes.Equal(o.Public, k.Public) {
			return nil
		}
	}

	// The CAs go first, because only the key's own certificates show which they are.
	own := view.Companions(k)
	return append(unneededIssuers(view, k, own), own...)
}

func Seal(w *tokens.Worker, a hsm.KeysArgs) (hsm.KeysReply, error) {
	return w.ChangeKeys(a, func(s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
		return sealOne(w, s, view, h, k)
	})
}

// sealOne believes what it has tried: the attribute is read back, and a wrapping of the key must fail.
func sealOne(w *tokens.Worker, s pkcs11.SessionHandle, view p11.ObjectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
	there, err := ConfirmKey(w, s, view, h, k)
	switch {
	case err != nil:
	case !there:
		err = &hsm.Error{Code: hsm.NoKey}
	case w.Profile.NoSeal, w.Profile.Family == hsm.FamilySmartCardHSM && k.Extractable:
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "this module lets keys leave the token although CKA_EXTRACTABLE is false; nothing was changed"}
	case view[h].Bool(pkcs11.CKA_EXTRACTABLE) && !recognizable(w, s, h, view[h], k):
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "once it is not extractable, this key could no longer prove which one it is; nothing was changed"}
	case view[h].Bool(pkcs11.CKA_EXTRACTABLE):
		if err = w.Lib.SetAttributeValue(s, h, p11.Attributes{p11.Attr(pkcs11.CKA_EXTRACTABLE, false)}); err == nil {
			err = sealed(w, s, h)
		}
	}
	var done hsm.Changed
	done.Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)
	return done
}

// recognizable reports whether a secret key has its check value also when it is sealed: some make it by a second key to which
// they are wrapped. The caller holds the lock.
func recognizable(w *tokens.Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, k hsm.Key) bool {
	o.Values = maps.Clone(o.Values)
	o.Values[pkcs11.CKA_EXTRACTABLE] = []byte{0}
	return len(k.Check) == 0 || bytes.Equal(w.AlreadyLocked().CheckValue(s, h, o), k.Check)
}

// sealed tries whether a key is what it says. The caller holds the lock.
func sealed(w *tokens.Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	if now := w.Read(s, h); now.Incomplete || now.Bool(pkcs11.CKA_EXTRACTABLE) {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "it was told to set CKA_EXTRACTABLE to false, but the attribute does not read so"}
	}
	kek, err := w.Lib.GenerateKey(s, p11.Mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
		p11.SessionSecret(pkcs11.CKK_AES, hsm.UseWrap, p11.Attr(pkcs11.CKA_VALUE_LEN, 32), p11.Attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return err
	}
	defer w.Lib.DestroyObject(s, kek)
	if _, err := w.Direct.WrapKey(s, w.KWP(s), kek, h, hsm.MaxWrapped); err == nil {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "CKA_EXTRACTABLE is false now, but this module wraps the key all the same"}
	}
	return nil
}
