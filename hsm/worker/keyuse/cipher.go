// This file has the operations on the secret keys of applications: encrypting, decrypting and computing MACs, generating such
// keys, and listing the mechanisms and kinds of secret keys that a token offers.

package worker

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// useSecret implements hsm.Token.UseSecret.
func (w *worker) useSecret(a hsm.SecretArgs) (hsm.BytesReply, error) {
	defer clear(a.Op.Data)
	key, err := w.handleOf(a.Ref)
	if err != nil {
		return hsm.BytesReply{}, failure("token "+a.Serial, err)
	}

	var result []byte
	var bad bool // a bad ciphertext; as an error, it would close the session and repeat the call
	err = w.withPooledSession(a.Serial, func(s pkcs11.SessionHandle) (err error) {
		if result, bad, err = w.applySecret(s, key, a.Op); err != nil {
			return err
		}
		return w.checkNamed(s, key, hsm.NamedRef{ID: a.ID, Label: a.Label}, hsm.ProtectsKeys)
	})
	if err == nil && bad {
		err = &hsm.Error{Code: hsm.BadCiphertext}
	}
	if err != nil {
		clear(result)
		return hsm.BytesReply{}, err
	}
	return hsm.BytesReply{Bytes: result}, nil
}

// applySecret encrypts, decrypts or computes a MAC with a secret key. bad means that the ciphertext does not decrypt.
func (w *worker) applySecret(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, op hsm.SecretOp) (out []byte, bad bool, err error) {
	out, begun, err := w.direct.secret(s, key, op)
	switch {
	case err == pkcs11.Error(pkcs11.CKR_KEY_SIZE_RANGE):
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "the key is too short for this mechanism"}
	case !begun || returned(err, lacksParameters...):
		err = unsupported(err)
	case err == nil && len(out) != op.Size():
		err = &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("the result has %d bytes instead of %d", len(out), op.Size())}
	case err != nil && op.Decrypt && !returned(err, notByCiphertext...):
		return out, true, nil
	}
	return out, false, err
}

// checkNamed verifies that a handle still refers to a key with the expected ID and label, and with none of the forbidden usages.
// It runs after the key was used, because the result cannot be verified, and another program may have replaced or changed the key.
func (w *worker) checkNamed(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, a hsm.NamedRef, forbidden hsm.Usage) error {
	types := []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL}
	for _, u := range usageAttributes {
		if u.use&forbidden != 0 {
			types = append(types, u.attribute)
		}
	}

	values, err := w.direct.attributes(s, key, types)
	switch o := (object{values: values}); {
	case err != nil:
		return err
	case !bytes.Equal(values[pkcs11.CKA_ID], a.ID) || label(o) != a.Label:
		return &hsm.Error{Code: hsm.NoKey, Detail: "the object does not have the names of the key"}
	case usage(o)&forbidden != 0:
		return &hsm.Error{Code: hsm.NoKey, Detail: fmt.Sprint("the key may now ", usage(o)&forbidden)}
	}

	return nil
}

// secretKinds are the secret keys that users can choose.
var secretKinds = []hsm.KeySpec{
	{Type: hsm.AES, Bits: 128}, {Type: hsm.AES, Bits: 192}, {Type: hsm.AES, Bits: 256},
	{Type: hsm.Generic, Bits: 256}, {Type: hsm.Generic, Bits: 384}, {Type: hsm.Generic, Bits: 512},
}

var secretGenerators = map[string]uint{hsm.AES: pkcs11.CKM_AES_KEY_GEN, hsm.Generic: pkcs11.CKM_GENERIC_SECRET_KEY_GEN}

// generateSecret adds size and usages to a template, and creates the key. The caller holds worker.lock.
func (w *worker) generateSecret(s pkcs11.SessionHandle, spec hsm.KeySpec, template attributes) (pkcs11.ObjectHandle, error) {
	if !slices.ContainsFunc(secretKinds, func(k hsm.KeySpec) bool { return k.Kind() == spec.Kind() }) {
		return 0, &hsm.Error{Code: hsm.BadInput, Detail: "AES keys have 128, 192 or 256 bits, and generic secrets 256, 384 or 512"}
	}
	if w.profile.Terse && spec.Type == hsm.Generic {
		return 0, &hsm.Error{Code: hsm.Unsupported, Detail: "it has no generic secrets, and does not tell the type of its HMAC keys (CKA_KEY_TYPE)",
			Advice: "Create HMAC keys in a slot on another HSM"}
	}
	template = slices.Concat(template, attributes{attr(pkcs11.CKA_VALUE_LEN, spec.Bits/8)}, usageOf(pkcs11.CKO_SECRET_KEY, spec.Usage))
	return w.lib.GenerateKey(s, mechanism(secretGenerators[spec.Type], nil), template)
}

var rsaMechanisms = []uint{pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, pkcs11.CKM_RSA_PKCS, pkcs11.CKM_RSA_PKCS_PSS, pkcs11.CKM_RSA_PKCS_OAEP}

// catalog implements hsm.Token.Catalog. It leaves out the mechanisms that generate keys if the device ignores templates.
func (w *worker) catalog(a hsm.TokenArgs) (hsm.Catalog, error) {
	var c hsm.Catalog
	err := w.withPooledSession(a.Serial, func(s pkcs11.SessionHandle) error {
		session, err := w.lib.GetSessionInfo(s)
		if err != nil {
			return err
		}

		list, err := w.lib.GetMechanismList(session.SlotID)
		c = hsm.Catalog{}
		for i, m := range list {
			var info pkcs11.MechanismInfo
			if w.profile.Creation != hsm.ByTemplate || slices.Contains(rsaMechanisms, m.Mechanism) {
				info, _ = w.mechanismInfo(session.SlotID, list, i) // after a failure, the key sizes are unknown
			}
			if info.Flags&(pkcs11.CKF_GENERATE|pkcs11.CKF_GENERATE_KEY_PAIR) != 0 && w.profile.Creation != hsm.ByTemplate {
				continue
			}
			if !slices.Contains(rsaMechanisms, m.Mechanism) {
				info = pkcs11.MechanismInfo{}
			}
			c.Mechanisms = append(c.Mechanisms, hsm.MechanismInfo{Number: m.Mechanism, Min: info.MinKeySize, Max: info.MaxKeySize})
		}

		return err
	})

	for _, spec := range secretKinds {
		listed := slices.ContainsFunc(c.Mechanisms, func(m hsm.MechanismInfo) bool { return m.Number == secretGenerators[spec.Type] })
		if listed && w.profile.Creation == hsm.ByTemplate && !(w.profile.Terse && spec.Type == hsm.Generic) {
			spec.Usage = hsm.SecretUsage(spec.Type)
			spec.Extractable = !w.profile.KeysStay
			c.Secrets = append(c.Secrets, spec)
		}
	}

	return c, err
}
