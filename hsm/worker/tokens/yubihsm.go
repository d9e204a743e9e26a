// This file copies keys between YubiHSM 2 devices, by implementing the interface Family (family.go). The device wraps a whole
// object under an AES wrap key that the owner has loaded. Each object has a 16-bit number (Yubico's object ID), which a copy
// keeps. A "domain" and a "capability" here are Yubico's terms for access rights.

package tokens

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// yubiHSM is the family of these devices. Its wrapped keys begin with the object's number in two bytes, because the journal needs
// that before the device reveals it.
type yubiHSM struct {
	w *Worker
	s pkcs11.SessionHandle
}

const yubicoCCMWrap = 0xD9554204 // CKM_YUBICO_AES_CCM_WRAP

// Only the handles of Yubico's module show the type and number of each object. From the highest byte, they have a count of the
// earlier objects with that number, the type, and the number.
const (
	yubiPrivateKey = 0x03
	yubiWrapKey    = 0x04
	yubiPublicKey  = 0x83
)

func yubiType(h pkcs11.ObjectHandle) byte { return byte(h >> 16) }

func yubiPublicHandle(key pkcs11.ObjectHandle) pkcs11.ObjectHandle { return key | yubiPublicKey<<16 }

func (y yubiHSM) find(class uint, typ byte) ([]pkcs11.ObjectHandle, error) {
	found, err := y.w.Lib.Search(y.s, p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, class)})
	return slices.DeleteFunc(found, func(h pkcs11.ObjectHandle) bool { return yubiType(h) != typ }), err
}

func (y yubiHSM) WrappingKeys() (keys []hsm.FoundKey, err error) {
	found, err := y.find(pkcs11.CKO_SECRET_KEY, yubiWrapKey)
	for _, h := range found {
		names, err := y.w.Lib.NamesOf(y.s, h)
		if err != nil {
			return nil, err
		}
		if (p11.CreatedObject{Names: names}).Class() == pkcs11.CKO_SECRET_KEY { // which excludes RSA wrap keys
			keys = append(keys, hsm.FoundKey{Name: fmt.Sprintf("%04x", uint16(h)), Label: clean(string(names[pkcs11.CKA_LABEL])), Handle: uint(h)})
		}
	}
	return keys, err
}

// explainCapabilities turns the rejection of a call into an error that names the capabilities which the call needs. The device
// does not say which of them is missing.
func explainCapabilities(err error, needs string) error {
	if p11.Returned(err, pkcs11.CKR_FUNCTION_REJECTED, pkcs11.CKR_WRAPPING_KEY_TYPE_INCONSISTENT, pkcs11.CKR_UNWRAPPING_KEY_TYPE_INCONSISTENT) {
		return &hsm.Error{Code: hsm.NoCapability, Detail: needs}
	}
	return err
}

const (
	bothNeed   = "the authentication key and the wrap key need %s, and the wrap key must delegate all capabilities of the key"
	namesNeed  = "get-opaque, put-opaque and delete-opaque"
	loginNeeds = "the authentication key needs "
)

func (y yubiHSM) Wrap(under hsm.FoundKey, k hsm.Key) ([]byte, error) {
	h := pkcs11.ObjectHandle(k.Ref.Handle)
	if yubiType(h) != yubiPrivateKey {
		return nil, &hsm.Error{Code: hsm.Unsupported, Detail: "it is a wrap key itself"}
	}
	blob, err := y.w.Direct.WrapKey(y.s, yubicoCCMWrap, pkcs11.ObjectHandle(under.Handle), h, hsm.MaxWrapped-2)
	if err != nil {
		return nil, explainCapabilities(err, fmt.Sprintf(bothNeed, "export-wrapped"))
	}
	return append(binary.BigEndian.AppendUint16(nil, uint16(h)), blob...), nil
}

func (y yubiHSM) TestKey(under hsm.FoundKey) (blob, public []byte, err error) {
	_, h, err := y.w.GenerateIn(y.s, hsm.KeySpec{Type: "EC", Curve: "P-256", Label: hsm.Temporary, Usage: hsm.UseSign, Extractable: true}, true)
	if err != nil {
		return nil, nil, explainCapabilities(err, loginNeeds+"generate-asymmetric-key, "+namesNeed+", and must delegate sign-ecdsa and exportable-under-wrap")
	}
	if public, err = y.publicKey(h); err == nil {
		blob, err = y.Wrap(under, hsm.Key{Ref: y.w.Ref(h)})
	}
	return blob, public, cmp.Or(err, explainCapabilities(y.w.Lib.DestroyTemporary(y.s), loginNeeds+"delete-asymmetric-key and delete-opaque"))
}

func (y yubiHSM) publicKey(key pkcs11.ObjectHandle) ([]byte, error) {
	values, err := y.w.Direct.Attributes(y.s, yubiPublicHandle(key), p11.ReadPublic)
	return p11.PublicOf(p11.Object{Values: values}), p11.InCall("C_GetAttributeValue", err)
}

// at returns the private key with a number, or 0, and whether its public key is the given one.
func (y yubiHSM) at(number uint, public []byte) (h pkcs11.ObjectHandle, same bool, err error) {
	found, err := y.find(pkcs11.CKO_PRIVATE_KEY, yubiPrivateKey)
	i := slices.IndexFunc(found, func(h pkcs11.ObjectHandle) bool { return uint16(h) == uint16(number) })
	if err != nil || i < 0 {
		return 0, false, err
	}
	has, err := y.publicKey(found[i])
	return found[i], err == nil && bytes.Equal(has, public), err
}

func (y yubiHSM) Unwrap(under hsm.FoundKey, k hsm.Incoming, keep bool, prove func(p11.Signer) error) (original bool, err error) {
	l := y.w.Lib
	number := uint(binary.BigEndian.Uint16(k.Blob))
	there, same, err := y.at(number, k.Public)
	if err != nil {
		return false, err
	}

	var e *p11.JournalEntry // no entry if the number is taken: sweep must never remove the existing key
	if there == 0 {
		session, err := l.GetSessionInfo(y.s)
		if err != nil {
			return false, p11.InCall("C_GetSessionInfo", err)
		}
		e = &p11.JournalEntry{Token: l.SerialOf(session.SlotID), Place: number, Identity: k.Public, Temporary: !keep,
			Intent: p11.Intent{Want: yubiNames(k.ID, k.Label)}}
		for _, old := range l.Journal.TakeDue(e.Token, false, 0) {
			l.Journal.End(old, old.Place == number) // an old entry for this free number has left nothing, and must not match the new key
		}
		if err := l.Journal.Add(e); err != nil {
			return false, err
		}
	}

	h, err := l.Ctx.UnwrapKey(y.s, p11.Mechanism(yubicoCCMWrap, nil), pkcs11.ObjectHandle(under.Handle), k.Blob[2:], nil)
	// The number is taken by this very key. The device had to decrypt the blob to find that out, so the existing key can give the
	// proof.
	if p11.Returned(err, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID) && same && !keep {
		return true, prove(y.signer(there))
	}
	if err != nil {
		l.Journal.End(e, !p11.IsTransient(err) || p11.Returned(err, pkcs11.CKR_DEVICE_MEMORY))
		return false, notUnwrapped(p11.InCall(p11.CallUnwrap, err), under, number)
	}
	if err = prove(y.signer(h)); err == nil && keep {
		err = y.name(h, k.Key)
	}

	var left error
	if err != nil || !keep {
		left = explainCapabilities(l.Remove(y.s, p11.CreatedObject{Handle: h}), loginNeeds+"delete-asymmetric-key")
	}

	l.Journal.End(e, left == nil)
	if err != nil {
		return false, p11.NotRemoved(err, left)
	}
	return false, left
}

func notUnwrapped(err error, under hsm.FoundKey, number uint) error {
	switch p11.ReturnValue(err) {
	case pkcs11.CKR_ATTRIBUTE_VALUE_INVALID:
		return &hsm.Error{Code: hsm.Occupied, Detail: fmt.Sprintf("asymmetric key 0x%04x, which may be in another domain", number),
			Advice: "A copy keeps its number, so replace one of the two keys"}
	case pkcs11.CKR_DEVICE_ERROR:
		return &hsm.Error{Code: hsm.NoWrappingKey, Detail: "its " + under.Name + " is another key",
			Advice: "Load the right one from its shares with the maker's tools"}
	case pkcs11.CKR_OBJECT_HANDLE_INVALID:
		return &hsm.Error{Code: hsm.NoCapability,
			Detail: fmt.Sprintf("the authentication key is in no domain of asymmetric key 0x%04x, which may have been stored", number)}
	}
	return explainCapabilities(err, fmt.Sprintf(bothNeed, "import-wrapped"))
}

func (y yubiHSM) signer(h pkcs11.ObjectHandle) p11.Signer {
	return func(m hsm.Mechanism, data []byte) ([]byte, error) {
		signature, err := y.w.signIn(y.s, h, m, data)
		needs := map[hsm.Mechanism]string{hsm.ECDSA: "sign-ecdsa", hsm.EdDSA: "sign-eddsa", hsm.RSAPKCS1: "sign-pkcs"}
		return signature, explainCapabilities(p11.InCall("C_Sign", err), loginNeeds+needs[m])
	}
}

func yubiNames(id []byte, label string) p11.Attributes {
	return slices.DeleteFunc(p11.Attributes{p11.Attr(pkcs11.CKA_ID, id), p11.Attr(pkcs11.CKA_LABEL, label)},
		func(a *pkcs11.Attribute) bool { return !p11.IsName(a) })
}

// name sets the IDs and labels of a pair, which the module keeps outside the wrapped object. The private key comes last, so that a
// correctly named key implies a complete pair.
func (y yubiHSM) name(h pkcs11.ObjectHandle, k hsm.Key) (err error) {
	if names := yubiNames(k.PublicStored.ID, k.PublicStored.Label); len(names) > 0 {
		err = y.w.Lib.Rename(y.s, yubiPublicHandle(h), names)
	}
	if names := yubiNames(k.ID, k.Label); len(names) > 0 && err == nil {
		err = y.w.Lib.Rename(y.s, h, names)
	}
	return explainCapabilities(err, loginNeeds+namesNeed)
}

func (y yubiHSM) Sweep(e *p11.JournalEntry) error {
	h, same, err := y.at(e.Place, e.Identity)
	if !same {
		return err
	}
	names, err := y.w.Lib.NamesOf(y.s, h)
	if err != nil || (!e.Temporary && len(e.Intent.Differences(names)) == 0) {
		return err
	}
	return y.w.Lib.Remove(y.s, p11.CreatedObject{Handle: h})
}
