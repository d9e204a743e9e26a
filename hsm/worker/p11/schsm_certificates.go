// This file protects the keys of a SmartCard-HSM while their certificates change. Each key there has one file for its certificate
// or certificate request, and OpenSC cannot list the key without it. OpenSC deletes that file before it stores any certificate
// with the key's ID. So the worker first saves the file in the journal, and restores it after a failure.

package p11

import (
	"cmp"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/schsm"
	"github.com/miekg/pkcs11"
)

// createCertificate creates a certificate on any token. On a SmartCard-HSM, it saves the old one first, and verifies the write.
func (l *Library) createCertificate(s pkcs11.SessionHandle, certificate Creation) ([]CreatedObject, error) {
	id := ValueIn(certificate.Template, pkcs11.CKA_ID)
	c, err := l.CardOf(s)
	if c != nil {
		err = c.BeforeCertificate(id, certificate.Identity)
	}
	if err != nil {
		return nil, err
	}

	made, err := l.Create(s, certificate)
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

// BeforeCertificate refuses a certificate with the ID of another key. It journals the file that will be replaced, so that the next
// listing restores that after a failure.
func (c *SmartCard) BeforeCertificate(id, public []byte) error {
	return c.eachCertificate(id, func(p schsm.Place, old []byte) error {
		if own, err := signsFor(p, public); !own {
			return cmp.Or[error](err, &hsm.Error{Code: hsm.Unsupported, Detail: "under the ID of a key, this card stores only the key's own certificate"})
		}
		if len(old) == 0 {
			return nil
		}
		e := &JournalEntry{Token: c.serial, Place: uint(p.Reference), Identity: public, Replaced: old}
		defer c.journal.End(e, false)
		return c.journal.Add(e)
	})
}

func (c *SmartCard) eachCertificate(id []byte, f func(schsm.Place, []byte) error) error {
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
func (c *SmartCard) checkStored(k hsm.Key) error {
	return c.do(func() error {
		p, found, err := c.placeOf(k.ID, k.Public)
		if found {
			var request []byte
			if request, err = p.Certificate(); err != nil || schsm.IsWhole(request) {
				return err
			}
			err = p.Clear()
		}
		c.token.Removed.Store(true)
		return cmp.Or[error](err, schsm.Full)
	})
}

// restoreCertificate writes back the certificate that BeforeCertificate has saved in a journal entry, unless the key has a
// complete one, or is another key.
func (c *SmartCard) restoreCertificate(p schsm.Place, e *JournalEntry) error {
	if content, err := p.Certificate(); err != nil || schsm.IsWhole(content) {
		return err
	}
	if own, err := signsFor(p, e.Identity); !own {
		return err
	}
	defer c.token.Removed.Store(true) // the module must read the card again
	return p.SetCertificate(e.Replaced)
}

// followsCertificate reports whether refusal is OpenSC's refusal to rename a public key object. That object shows the ID and label
// of its certificate, so it needs no renaming.
func (l *Library) followsCertificate(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, refusal error) bool {
	if l.Profile.Family != hsm.FamilySmartCardHSM || !Returned(refusal, pkcs11.CKR_ARGUMENTS_BAD) {
		return false
	}
	names, err := l.NamesOf(s, h)
	return err == nil && (CreatedObject{Names: names}).Class() == pkcs11.CKO_PUBLIC_KEY
}

// protectCardCertificate returns an error if h is the certificate of a key on a SmartCard-HSM, which must not be destroyed.
func (l *Library) protectCardCertificate(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	c, err := l.CardOf(s)
	if c == nil {
		return err
	}
	names, err := l.NamesOf(s, h)
	if err != nil || (CreatedObject{Names: names}).Class() != pkcs11.CKO_CERTIFICATE {
		return err
	}
	return c.eachCertificate(names[pkcs11.CKA_ID], func(schsm.Place, []byte) error {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "on this card, a key would lose its public key with its certificate",
			Advice: "Replace the certificate instead"}
	})
}
