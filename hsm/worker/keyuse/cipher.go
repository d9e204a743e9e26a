// This file has the operations on the secret keys of applications: encrypting, decrypting and computing MACs, and listing the
// mechanisms and kinds of secret keys that a token offers.

package keyuse

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// UseSecret implements hsm.Token.UseSecret.
func UseSecret(w *tokens.Worker, a hsm.SecretArgs) (hsm.BytesReply, error) {
	defer clear(a.Op.Data)
	key, err := w.HandleOf(a.Ref)
	if err != nil {
		return hsm.BytesReply{}, p11.Failure("token "+a.Serial, err)
	}

	var result []byte
	var bad bool // a bad ciphertext; as an error, it would close the session and repeat the call
	err = w.WithPooledSession(a.Serial, func(s pkcs11.SessionHandle) (err error) {
		if result, bad, err = applySecret(w, s, key, a.Op); err != nil {
			return err
		}
		return checkNamed(w, s, key, hsm.NamedRef{ID: a.ID, Label: a.Label}, hsm.ProtectsKeys)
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
func applySecret(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle, op hsm.SecretOp) (out []byte, bad bool, err error) {
	out, begun, err := w.Direct.Secret(s, key, op)
	switch {
	case err == pkcs11.Error(pkcs11.CKR_KEY_SIZE_RANGE):
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "the key is too short for this mechanism"}
	case !begun || p11.Returned(err, p11.LacksParameters...):
		err = p11.AsUnsupported(err)
	case err == nil && len(out) != op.Size():
		err = &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("the result has %d bytes instead of %d", len(out), op.Size())}
	case err != nil && op.Decrypt && !p11.Returned(err, notByCiphertext...):
		return out, true, nil
	}
	return out, false, err
}

// checkNamed verifies that a handle still refers to a key with the expected ID and label, and with none of the forbidden usages.
// It runs after the key was used, because the result cannot be verified, and another program may have replaced or changed the key.
func checkNamed(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle, a hsm.NamedRef, forbidden hsm.Usage) error {
	types := []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL}
	for _, u := range p11.UsageAttributes {
		if u.Use&forbidden != 0 {
			types = append(types, u.Attribute)
		}
	}

	values, err := w.Direct.Attributes(s, key, types)
	switch o := (p11.Object{Values: values}); {
	case err != nil:
		return err
	case !bytes.Equal(values[pkcs11.CKA_ID], a.ID) || p11.LabelOf(o) != a.Label:
		return &hsm.Error{Code: hsm.NoKey, Detail: "the object does not have the names of the key"}
	case tokens.UsagesOf(o)&forbidden != 0:
		return &hsm.Error{Code: hsm.NoKey, Detail: fmt.Sprint("the key may now ", tokens.UsagesOf(o)&forbidden)}
	}

	return nil
}

var rsaMechanisms = []uint{pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, pkcs11.CKM_RSA_PKCS, pkcs11.CKM_RSA_PKCS_PSS, pkcs11.CKM_RSA_PKCS_OAEP}

// Catalog implements hsm.Token.Catalog. It leaves out the mechanisms that generate keys if the device ignores templates.
func Catalog(w *tokens.Worker, a hsm.TokenArgs) (hsm.Catalog, error) {
	var c hsm.Catalog
	err := w.WithPooledSession(a.Serial, func(s pkcs11.SessionHandle) error {
		session, err := w.Lib.GetSessionInfo(s)
		if err != nil {
			return err
		}

		list, err := w.Lib.GetMechanismList(session.SlotID)
		c = hsm.Catalog{}
		for i, m := range list {
			var info pkcs11.MechanismInfo
			if w.Profile.Creation != hsm.ByTemplate || slices.Contains(rsaMechanisms, m.Mechanism) {
				info, _ = w.MechanismInfo(session.SlotID, list, i) // after a failure, the key sizes are unknown
			}
			if info.Flags&(pkcs11.CKF_GENERATE|pkcs11.CKF_GENERATE_KEY_PAIR) != 0 && w.Profile.Creation != hsm.ByTemplate {
				continue
			}
			if !slices.Contains(rsaMechanisms, m.Mechanism) {
				info = pkcs11.MechanismInfo{}
			}
			c.Mechanisms = append(c.Mechanisms, hsm.MechanismInfo{Number: m.Mechanism, Min: info.MinKeySize, Max: info.MaxKeySize})
		}

		return err
	})

	for _, spec := range tokens.SecretKinds {
		listed := slices.ContainsFunc(c.Mechanisms, func(m hsm.MechanismInfo) bool { return m.Number == tokens.SecretGenerators[spec.Type] })
		if listed && w.Profile.Creation == hsm.ByTemplate && !(w.Profile.Terse && spec.Type == hsm.Generic) {
			spec.Usage = hsm.SecretUsage(spec.Type)
			spec.Extractable = !w.Profile.KeysStay
			c.Secrets = append(c.Secrets, spec)
		}
	}

	return c, err
}
