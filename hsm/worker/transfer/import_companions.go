// This file stores the companions of an imported key: its certificates and its public key object. Keys can share a certificate, so
// an import remembers which companions the token has, and stores none twice.

package transfer

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// storeCompanions creates the certificates and the public key object of a key, unless they exist. It returns the new objects.
func storeCompanions(w *tokens.Worker, tr *Transfer, k hsm.Incoming) (made []p11.CreatedObject, err error) {
	for _, c := range k.Certificates {
		// A certificate with another ID than the key is a CA's. One copy is enough, under any ID or label.
		if !bytes.Equal(c.ID, k.ID) && tr.hasCompanion(newCompanionID(pkcs11.CKO_CERTIFICATE, nil, c.DER)) {
			continue
		}
		if tr.hasLeftIssuer(k.Key, c) {
			continue
		}

		h, err := storeOne(w, tr, newCompanionID(pkcs11.CKO_CERTIFICATE, c.ID, c.DER), p11.CertificateAttributes(c))
		made = append(made, h...)
		if err != nil {
			return made, keymgmt.RefusedCertificate(err, c)
		}
	}

	if k.Class == hsm.PrivateKey && k.PublicObject {
		a, err := keymgmt.PublicObject(w, k.Key)
		if err != nil {
			return made, err
		}
		h, err := storeOne(w, tr, newCompanionID(pkcs11.CKO_PUBLIC_KEY, k.PublicStored.ID, k.Public), a)
		made = append(made, h...)
		if err != nil {
			return made, fmt.Errorf("its public key: %w", err)
		}
	}

	return made, nil
}

// hasLeftIssuer reports whether c is the certificate of a key's CA that the token has with the same label, under an ID that no key has. A key
// leaves it there if other keys need it, and may return under another ID. Keys that each have the CA under their own ID keep it that way.
func (tr *Transfer) hasLeftIssuer(k hsm.Key, c hsm.Certificate) bool {
	public := p11.Object{Class: pkcs11.CKO_CERTIFICATE, Values: map[uint][]byte{pkcs11.CKA_VALUE: c.DER}}.OwnPairing().Public
	if len(public) == 0 || bytes.Equal(public, k.Public) {
		return false
	}

	return slices.ContainsFunc(tr.objectsBefore.Lookup(tokens.ByPublic(public)), func(h pkcs11.ObjectHandle) bool {
		o := tr.objectsBefore.Objects[h]
		return o.IsCertificateIn([][]byte{c.DER}) && p11.LabelOf(o) == c.Label && !tr.objectsBefore.HasKeyWithID(o.Values[pkcs11.CKA_ID])
	})
}

// storeOne stores one companion on the token, unless an equal one exists.
func storeOne(w *tokens.Worker, tr *Transfer, key companionID, a p11.Attributes) ([]p11.CreatedObject, error) {
	if tr.hasCompanion(key) {
		return nil, nil
	}

	var made []p11.CreatedObject
	err := w.WithWriteLock(func() (err error) {
		made, err = keymgmt.PutOnToken(w, tr.Session, a)
		return err
	})
	if err != nil {
		return nil, err
	}
	if tr.storedCompanions != nil {
		tr.storedCompanions[key] = true
		tr.addedCompanions = append(tr.addedCompanions, key)
	}
	return made, nil
}
