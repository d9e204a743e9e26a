// This file reads and writes the key slots of a PIV card, such as a YubiKey, through Yubico's module ykcs11. A PIV slot is a fixed
// place for one key and its certificate, selected by a CKA_ID of one byte; it is not a PKCS#11 slot. Writing overwrites what is
// there, and needs the card's management key, which is the PIN of the security officer.

package worker

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

func (w *worker) pivSlots(a hsm.TokenArgs) (reply hsm.PIVSlotsReply, err error) {
	err = w.withListing(a.Serial, func(t *openToken, s pkcs11.SessionHandle) (err error) {
		reply.Slots, err = w.readPIVSlots(t, s)
		return err
	})
	return reply, err
}

// readPIVSlots describes the PIV slots of a card. The caller holds openToken.cacheLock.
func (w *worker) readPIVSlots(t *openToken, s pkcs11.SessionHandle) (slots []hsm.PIVSlot, err error) {
	if w.profile.Creation != hsm.InPIVSlot {
		return nil, &hsm.Error{Code: hsm.Unsupported, Detail: "it has no PIV slots"}
	}
	if err := w.refreshListing(t, s, scanNew); err != nil {
		return nil, err
	}

	err = w.withReadLock(func() error {
		module, err := w.lib.GetInfo()
		if err != nil {
			return err
		}

		card, err := w.lib.GetTokenInfo(t.slot)
		if err != nil {
			return err
		}

		hides := hsm.HidesPIVKeys(version(module.LibraryVersion), version(card.FirmwareVersion))
		for id := []byte{1}; hsm.PIVSlotOf(id) != ""; id[0]++ {
			slot := hsm.PIVSlot{Name: hsm.PIVSlotOf(id), ID: id[0]}
			if slot.Contents, err = w.contentsOf(s, id); err != nil {
				return err
			}
			slot.Unsure = hides && slot.Contents == ""
			listed := t.cache.reply
			if at := slices.IndexFunc(listed.Keys, func(k hsm.Key) bool { return bytes.Equal(k.ID, id) }); at >= 0 {
				slot.Key = &listed.Keys[at]
			}
			if at := slices.IndexFunc(listed.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.ID, id) }); at >= 0 {
				slot.Certificate = listed.Certificates[at].DER
			}
			slots = append(slots, slot)
		}

		return nil
	})

	return slots, err
}

// contentsOf returns a digest of the objects in a PIV slot, or nothing if there are none. A certificate that the module cannot
// parse is a data object. The caller holds worker.lock.
func (w *worker) contentsOf(s pkcs11.SessionHandle, id []byte) (string, error) {
	handles, err := w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_ID, id)})
	if err != nil || len(handles) == 0 {
		return "", err
	}
	slices.Sort(handles)
	sum := sha256.New()
	for _, h := range handles {
		o := w.read(s, h)
		sum.Write(o.public)
		sum.Write(o.values[pkcs11.CKA_VALUE])
	}
	return hex.EncodeToString(sum.Sum(nil)[:8]), nil
}

// writePIV creates a key or stores a certificate in a PIV slot, if the slot's contents are still as the caller has listed them. It
// returns the key of the slot. A returned error means that nothing was written; a later failure is in reply.Err.
func (w *worker) writePIV(a hsm.PIVWriteArgs) (reply hsm.PIVWriteReply, err error) {
	defer clear(a.Code)
	defer clear(a.ManagementKey)
	id := []byte{a.ID}
	begun := false
	err = w.withListing(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		slots, err := w.readPIVSlots(t, s)
		if err != nil {
			return err
		}

		at := slices.IndexFunc(slots, func(slot hsm.PIVSlot) bool { return slot.ID == a.ID })
		if at < 0 || slots[at].Contents != a.Contents {
			return &hsm.Error{Code: hsm.BadInput, Detail: "the PIV slot has changed in the meantime; nothing was written"}
		}
		if a.Try {
			return w.withWriteLock(func() error { return w.asManager(t, a.ManagementKey, a.Code, func() error { return nil }) })
		}

		write := func() error { return w.generateInPIVSlot(s, a.Spec) }
		if len(a.Certificate) > 0 {
			if public, err := pubkey.OfCertificate(a.Certificate); err != nil || slots[at].Key == nil || !bytes.Equal(public.DER(), slots[at].Key.Public) {
				return &hsm.Error{Code: hsm.BadInput, Detail: "the certificate is not for the key in the PIV slot"}
			}
			write = func() error {
				_, err := w.lib.Ctx.CreateObject(s, attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE),
					attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_ID, id), attr(pkcs11.CKA_VALUE, a.Certificate)})
				return err
			}
		}

		begin := func() error { begun = true; return write() }
		if err := w.withWriteLock(func() error { return w.asManager(t, a.ManagementKey, a.Code, begin) }); err != nil {
			return err
		}

		t.cache = listing{} // read everything again: the new objects have the handles of the old ones
		if slots, err = w.readPIVSlots(t, s); err != nil {
			return err
		}
		if slots[at].Key == nil {
			return &hsm.Error{Code: hsm.NoKey, Detail: "the card was written to, but does not list the key"}
		}
		reply.Key = *slots[at].Key
		return nil
	})

	if begun {
		reply.Err, _ = failure("", err).(*hsm.Error)
		return reply, nil
	}
	return reply, err
}

// asManager runs f with the rights of the management key, and then logs the user in again, whatever has happened. The caller holds
// worker.lock for writing.
func (w *worker) asManager(t *openToken, managementKey, code []byte, f func() error) error {
	if err := w.lib.Logout(t.loginSession); err != nil {
		return err
	}

	err := w.direct.login(t.loginSession, pkcs11.CKU_SO, managementKey)
	switch code, _ := errors.AsType[pkcs11.Error](err); {
	case err == nil:
		err = f()
		w.lib.Logout(t.loginSession) // if this fails, the user's login below reports it
	case code == pkcs11.CKR_PIN_INCORRECT:
		err = &hsm.Error{Code: hsm.WrongManagementKey}
	case code == pkcs11.CKR_ARGUMENTS_BAD || code == pkcs11.CKR_PIN_LEN_RANGE:
		err = &hsm.Error{Code: hsm.WrongManagementKey, Detail: "the module refused it with " + nameOf(code) + "; an AES key needs ykcs11 2.3 or later"}
	}

	return cmp.Or(w.direct.login(t.loginSession, pkcs11.CKU_USER, code), err)
}

// generateInPIVSlot uses only attributes that all versions of the module accept. The card decides the rest.
func (w *worker) generateInPIVSlot(s pkcs11.SessionHandle, spec hsm.KeySpec) error {
	generator, shape, err := shapeOf(spec)
	if err != nil {
		return err
	}
	place := attributes{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_ID, spec.ID)}
	_, _, err = w.lib.Ctx.GenerateKeyPair(s, mechanism(generator, nil), append(shape, place...), place)
	return err
}

// withoutSynthetic returns the objects without those that a module generates or keeps for itself: placeholders for certificates, and on a PIV
// card the attestation key and the card's own records.
func (w *worker) withoutSynthetic(objects map[pkcs11.ObjectHandle]object) map[pkcs11.ObjectHandle]object {
	if w.profile.Placeholder == "" {
		return objects
	}
	objects = maps.Clone(objects)
	maps.DeleteFunc(objects, func(_ pkcs11.ObjectHandle, o object) bool {
		if w.profile.Creation == hsm.InPIVSlot && !o.readFailed && hsm.PIVSlotOf(o.values[pkcs11.CKA_ID]) == "" {
			return true
		}
		names, err := pubkey.CertificateNames(o.values[pkcs11.CKA_VALUE])
		return o.class == pkcs11.CKO_CERTIFICATE && err == nil && bytes.Contains(names.Issuer, []byte(w.profile.Placeholder))
	})
	return objects
}
