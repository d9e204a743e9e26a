// This file protects the keys of a SmartCard-HSM while their certificates change. Each key there has one file for its certificate
// or certificate request, and OpenSC cannot list the key without it. OpenSC deletes that file before it stores any certificate
// with the key's ID. So the worker first saves the file in the journal, and restores it after a failure.

package worker

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/schsm"
	"github.com/miekg/pkcs11"
)

// createCertificate creates a certificate on any token. On a SmartCard-HSM, it saves the old one first, and verifies the write.
func (l *library) createCertificate(s pkcs11.SessionHandle, certificate creation) ([]createdObject, error) {
	id := valueIn(certificate.template, pkcs11.CKA_ID)
	c, err := l.cardOf(s)
	if c != nil {
		err = c.beforeCertificate(id, certificate.identity)
	}
	if err != nil {
		return nil, err
	}

	made, err := l.create(s, certificate)
	if c == nil || err != nil {
		return made, err
	}

	return made, c.eachCertificate(id, func(_ schsm.Place, content []byte) error {
		if !schsm.IsWhole(content) { // OpenSC 0.26 ignores a refused write
			return &hsm.Error{Code: hsm.Device, Detail: "the card has not stored the certificate", Advice: "Check whether it is full"}
		}
		return nil
	})
}

// beforeCertificate refuses a certificate with the ID of another key. It journals the file that will be replaced, so that the next
// listing restores that after a failure.
func (c *smartCard) beforeCertificate(id, public []byte) error {
	return c.eachCertificate(id, func(p schsm.Place, old []byte) error {
		if own, err := signsFor(p, public); !own {
			return cmp.Or[error](err, &hsm.Error{Code: hsm.Unsupported, Detail: "under the ID of a key, this card stores only the key's own certificate"})
		}
		if len(old) == 0 {
			return nil
		}
		e := &journalEntry{Token: c.serial, Place: uint(p.Reference), Identity: public, Replaced: old}
		defer c.journal.end(e, false)
		return c.journal.add(e)
	})
}

func (c *smartCard) eachCertificate(id []byte, f func(schsm.Place, []byte) error) error {
	return c.do(func() error {
		places, err := c.WithID(id)
		for _, p := range places {
			content, err := p.Certificate()
			if err == nil {
				err = f(p, content)
			}
			if err != nil {
				return err
			}
		}
		return err
	})
}

// checkStored refuses a new key whose files are incomplete. The module would show it only until its restart.
func (c *smartCard) checkStored(k hsm.Key) error {
	return c.do(func() error {
		p, found, err := c.placeOf(k.ID, k.Public)
		if found {
			var request []byte
			if request, err = p.Certificate(); err != nil || schsm.IsWhole(request) {
				return err
			}
			err = p.Clear()
		}
		c.token.removed.Store(true)
		return cmp.Or[error](err, schsm.Full)
	})
}

// restoreCertificate writes back the certificate that beforeCertificate has saved in a journal entry, unless the key has a
// complete one, or is another key.
func (c *smartCard) restoreCertificate(p schsm.Place, e *journalEntry) error {
	if content, err := p.Certificate(); err != nil || schsm.IsWhole(content) {
		return err
	}
	if own, err := signsFor(p, e.Identity); !own {
		return err
	}
	defer c.token.removed.Store(true) // the module must read the card again
	return p.SetCertificate(e.Replaced)
}

// adaptCardID changes the ID of a key before the rest of an adaptation (adapt.go), because OpenSC chooses the file for a new
// certificate by the ID.
func (w *worker) adaptCardID(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, a *hsm.Adaptation) error {
	objects := append(view.companions(a.Key), h)
	if err := w.renameAll(s, view, objects, hsm.RenameArgs{Key: a.Key, ID: a.Like.ID, Label: a.Key.Label}); err != nil {
		return err
	}
	for _, h := range objects {
		o := view[h]
		o.values = maps.Clone(o.values)
		o.values[pkcs11.CKA_ID] = a.Like.ID
		view[h] = o
	}
	a.Key.ID = a.Like.ID
	return nil
}

// followsCertificate reports whether refusal is OpenSC's refusal to rename a public key object. That object shows the ID and label
// of its certificate, so it needs no renaming.
func (l *library) followsCertificate(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, refusal error) bool {
	if l.profile.Family != hsm.FamilySmartCardHSM || !returned(refusal, pkcs11.CKR_ARGUMENTS_BAD) {
		return false
	}
	names, err := l.namesOf(s, h)
	return err == nil && (createdObject{names: names}).class() == pkcs11.CKO_PUBLIC_KEY
}

// dropCardCertificate removes a replaced certificate before its successor is stored, because OpenSC takes no second one.
func (w *worker) dropCardCertificate(s pkcs11.SessionHandle, view objectMap, a hsm.Adaptation) error {
	own := view.companions(a.Key)
	i := slices.IndexFunc(own, func(h pkcs11.ObjectHandle) bool { return view[h].isCertificateIn(a.Replaced) })
	succeeds := func(c hsm.Certificate) bool { return bytes.Equal(c.ID, a.Key.ID) }
	c, err := w.lib.cardOf(s)
	if c == nil || i < 0 || !slices.ContainsFunc(a.Like.Certificates, succeeds) {
		return err
	}
	if err := c.beforeCertificate(a.Key.ID, a.Key.Public); err != nil {
		return err
	}
	c.stale.Store(true) // OpenSC forgets the key's curve or modulus, and does not take them from the successor
	delete(view, own[i])
	return w.lib.remove(s, createdObject{handle: own[i]})
}

// protectCardCertificate returns an error if h is the certificate of a key on a SmartCard-HSM, which must not be destroyed.
func (l *library) protectCardCertificate(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	c, err := l.cardOf(s)
	if c == nil {
		return err
	}
	names, err := l.namesOf(s, h)
	if err != nil || (createdObject{names: names}).class() != pkcs11.CKO_CERTIFICATE {
		return err
	}
	return c.eachCertificate(names[pkcs11.CKA_ID], func(schsm.Place, []byte) error {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "on this card, a key would lose its public key with its certificate",
			Advice: "Replace the certificate instead"}
	})
}
