// This file reads and writes the key slots of a PIV card, such as a YubiKey, through Yubico's module ykcs11. A PIV slot is a fixed
// place for one key and its certificate, selected by a CKA_ID of one byte; it is not a PKCS#11 slot. Writing overwrites what is
// there, and needs the card's management key, which is the PIN of the security officer.

package keymgmt

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

func PIVSlots(w *tokens.Worker, a hsm.TokenArgs) (reply hsm.PIVSlotsReply, err error) {
	err = w.WithListing(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) (err error) {
		reply.Slots, err = readPIVSlots(w, t, s)
		return err
	})
	return reply, err
}

// readPIVSlots describes the PIV slots of a card. The caller holds OpenToken.CacheLock.
func readPIVSlots(w *tokens.Worker, t *tokens.OpenToken, s pkcs11.SessionHandle) (slots []hsm.PIVSlot, err error) {
	if w.Profile.Creation != hsm.InPIVSlot {
		return nil, &hsm.Error{Code: hsm.Unsupported, Detail: "it has no PIV slots"}
	}
	if err := w.RefreshListing(t, s, tokens.ScanNew); err != nil {
		return nil, err
	}

	err = w.WithReadLock(func() error {
		module, err := w.Lib.GetInfo()
		if err != nil {
			return err
		}

		card, err := w.Lib.GetTokenInfo(t.Slot)
		if err != nil {
			return err
		}

		hides := hsm.HidesPIVKeys(tokens.VersionText(module.LibraryVersion), tokens.VersionText(card.FirmwareVersion))
		for id := []byte{1}; hsm.PIVSlotOf(id) != ""; id[0]++ {
			slot := hsm.PIVSlot{Name: hsm.PIVSlotOf(id), ID: id[0]}
			if slot.Contents, err = contentsOf(w, s, id); err != nil {
				return err
			}
			slot.Unsure = hides && slot.Contents == ""
			listed := t.Cache.Reply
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
// parse is a data object. The caller holds Worker.Lock.
func contentsOf(w *tokens.Worker, s pkcs11.SessionHandle, id []byte) (string, error) {
	handles, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_ID, id)})
	if err != nil || len(handles) == 0 {
		return "", err
	}
	slices.Sort(handles)
	sum := sha256.New()
	for _, h := range handles {
		o := w.Read(s, h)
		sum.Write(o.Public)
		sum.Write(o.Values[pkcs11.CKA_VALUE])
	}
	return hex.EncodeToString(sum.Sum(nil)[:8]), nil
}

// WritePIV creates a key or stores a certificate in a PIV slot, if the slot's contents are still as the caller has listed them. It
// returns the key of the slot. A returned error means that nothing was written; a later failure is in reply.Err.
func WritePIV(w *tokens.Worker, a hsm.PIVWriteArgs) (reply hsm.PIVWriteReply, err error) {
	defer clear(a.Code)
	defer clear(a.ManagementKey)
	id := []byte{a.ID}
	begun := false
	err = w.WithListing(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		slots, err := readPIVSlots(w, t, s)
		if err != nil {
			return err
		}

		at := slices.IndexFunc(slots, func(slot hsm.PIVSlot) bool { return slot.ID == a.ID })
		if at < 0 || slots[at].Contents != a.Contents {
			return &hsm.Error{Code: hsm.BadInput, Detail: "the PIV slot has changed in the meantime; nothing was written"}
		}
		if a.Try {
			return w.WithWriteLock(func() error { return asManager(w, t, a.ManagementKey, a.Code, func() error { return nil }) })
		}

		write := func() error { return generateInPIVSlot(w, s, a.Spec) }
		if len(a.Certificate) > 0 {
			if public, err := pubkey.OfCertificate(a.Certificate); err != nil || slots[at].Key == nil || !bytes.Equal(public.DER(), slots[at].Key.Public) {
				return &hsm.Error{Code: hsm.BadInput, Detail: "the certificate is not for the key in the PIV slot"}
			}
			write = func() error {
				_, err := w.Lib.Ctx.CreateObject(s, p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE),
					p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_ID, id), p11.Attr(pkcs11.CKA_VALUE, a.Certificate)})
				return err
			}
		}

		begin := func() error { begun = true; return write() }
		if err := w.WithWriteLock(func() error { return asManager(w, t, a.ManagementKey, a.Code, begin) }); err != nil {
			return err
		}

		t.Cache = tokens.Listing{} // read everything again: the new objects have the handles of the old ones
		if slots, err = readPIVSlots(w, t, s); err != nil {
			return err
		}
		if slots[at].Key == nil {
			return &hsm.Error{Code: hsm.NoKey, Detail: "the card was written to, but does not list the key"}
		}
		reply.Key = *slots[at].Key
		return nil
	})

	if begun {
		reply.Err, _ = p11.Failure("", err).(*hsm.Error)
		return reply, nil
	}
	return reply, err
}

// asManager runs f with the rights of the management key, and then logs the user in again, whatever has happened. The caller holds
// Worker.Lock for writing.
func asManager(w *tokens.Worker, t *tokens.OpenToken, managementKey, code []byte, f func() error) error {
	if err := w.Lib.Logout(t.LoginSession); err != nil {
		return err
	}

	err := w.Direct.Login(t.LoginSession, pkcs11.CKU_SO, managementKey)
	switch code, _ := errors.AsType[pkcs11.Error](err); {
	case err == nil:
		err = f()
		w.Lib.Logout(t.LoginSession) // if this fails, the user's login below reports it
	case code == pkcs11.CKR_PIN_INCORRECT:
		err = &hsm.Error{Code: hsm.WrongManagementKey}
	case code == pkcs11.CKR_ARGUMENTS_BAD || code == pkcs11.CKR_PIN_LEN_RANGE:
		err = &hsm.Error{Code: hsm.WrongManagementKey, Detail: "the module refused it with " + p11.NameOf(code) + "; an AES key needs ykcs11 2.3 or later"}
	}

	return cmp.Or(w.Direct.Login(t.LoginSession, pkcs11.CKU_USER, code), err)
}

// generateInPIVSlot uses only attributes that all versions of the module accept. The card decides the rest.
func generateInPIVSlot(w *tokens.Worker, s pkcs11.SessionHandle, spec hsm.KeySpec) error {
	generator, shape, err := tokens.ShapeOf(spec)
	if err != nil {
		return err
	}
	place := p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_ID, spec.ID)}
	_, _, err = w.Lib.Ctx.GenerateKeyPair(s, p11.Mechanism(generator, nil), append(shape, place...), place)
	return err
}
