// This file copies keys between SmartCard-HSMs, by implementing the interface tokens.Family (tokens/family.go). OpenSC cannot wrap their
// keys, so the worker sends the card's own commands (schsm_card.go). The wrapping key is the card's DKEK (device key encryption
// key), which the owner has loaded. A place (schsm.Place) is one of the card's numbered key references.

package p11

import (
	"cmp"
	"encoding/hex"
	"errors"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/schsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

func (c *SmartCard) WrappingKeys() (found []hsm.FoundKey, err error) {
	err = c.do(func() error {
		dkek, err := c.DKEK()
		if dkek != nil {
			found = []hsm.FoundKey{{Name: hex.EncodeToString(dkek), Label: "DKEK"}}
		}
		return err
	})
	return found, err
}

func (c *SmartCard) Wrap(_ hsm.FoundKey, k hsm.Key) (blob []byte, err error) {
	err = c.do(func() error {
		p, found, err := c.placeOf(k.ID, k.Public)
		if !found {
			return cmp.Or(err, ErrKeyChanged())
		}
		if blob, err = p.Wrap(); err != nil {
			return cardError(err, hsm.NotExtractable)
		}
		return c.checkDKEK(blob)
	})
	return blob, err
}

// checkDKEK refuses a wrapped key that is not under the card's first DKEK. A card can have several.
func (c *SmartCard) checkDKEK(blob []byte) error {
	dkek, err := c.DKEK()
	if err == nil && (dkek == nil || !schsm.IsUnder(blob, dkek)) {
		return &hsm.Error{Code: hsm.NoWrappingKey, Detail: "the key belongs to another DKEK", Advice: "Copy this key with the maker's tools"}
	}
	return err
}

func (c *SmartCard) TestKey(hsm.FoundKey) (blob, public []byte, err error) {
	err = c.do(func() error {
		return c.inFreePlace(nil, false, func(p schsm.Place) error {
			point, err := p.GenerateTestKey()
			key, invalid := pubkey.NewEC(pubkey.Params("P-256"), point)
			if err = cmp.Or(err, invalid); err == nil {
				public = key.DER()
				blob, err = p.Wrap()
			}
			return err
		})
	})
	return blob, public, err
}

func (c *SmartCard) Unwrap(_ hsm.FoundKey, k hsm.Incoming, keep bool, prove func(Signer) error) (original bool, err error) {
	if keep && !k.Extractable {
		if err := c.mark(k.Public, k.Public); err != nil {
			return false, err
		}
	}

	return false, c.do(func() error {
		if err := c.checkDKEK(k.Blob); err != nil {
			return err
		}

		if keep { // the card may have the key already: the module does not show one that was just imported
			if p, found, err := c.placeOf(k.ID, k.Public); err != nil {
				return err
			} else if found {
				return prove(signerAt(p, k.Public))
			}
		}

		return c.inFreePlace(k.Public, keep, func(p schsm.Place) error {
			if err := p.Unwrap(k.Blob); err != nil {
				return cardError(err, hsm.BadWrapped)
			}
			if err := prove(signerAt(p, k.Public)); err != nil || !keep {
				return err
			}
			return p.Publish(k.Blob, k.ID, k.Label)
		})
	})
}

// inFreePlace lets f create a key in an unused place, which it records in the journal. The key is removed again unless keep is set
// and f succeeds. No other program can take the place meanwhile.
func (c *SmartCard) inFreePlace(public []byte, keep bool, f func(schsm.Place) error) error {
	p, err := c.Free()
	if err != nil {
		return err
	}

	e := &JournalEntry{Token: c.serial, Place: uint(p.Reference), Identity: public}
	if err := c.journal.Add(e); err != nil {
		return err
	}

	var left error
	if err = f(p); err != nil || !keep {
		left = p.Clear()
	}
	c.journal.End(e, left == nil)
	return cmp.Or(err, left)
}

func (c *SmartCard) Sweep(e *JournalEntry) error {
	return c.do(func() error {
		p := schsm.Place{Card: c.Card, Reference: byte(e.Place)}
		if e.Replaced != nil {
			return c.restoreCertificate(p, e)
		}
		if left, err := p.Unfinished(func() (bool, error) { return signsFor(p, e.Identity) }); !left {
			return err
		}
		if id, _, _ := p.Names(); id != nil { // the module would go on showing the key, so the token must be opened again
			defer c.token.Removed.Store(true)
		}
		return p.Clear()
	})
}

// placeOf finds the place of a key. The module does not tell it, so each key with the ID is asked to sign.
func (c *SmartCard) placeOf(id, public []byte) (_ schsm.Place, found bool, _ error) {
	places, err := c.WithID(id)
	for _, p := range places {
		if found, err := signsFor(p, public); found || err != nil {
			return p, found, err
		}
	}
	return schsm.Place{}, false, err
}

// signsFor reports whether the key in a place makes a signature that a public key verifies.
func signsFor(p schsm.Place, public []byte) (bool, error) {
	m, data, err := hsm.ProofInput(hsm.Key{Public: public}, Challenge())
	if err != nil {
		return false, nil
	}
	signature, err := signerAt(p, public)(m, data)
	if IsTransient(err) {
		return false, err
	}
	return hsm.VerifyProof(public, Challenge(), signature) == nil, nil
}

func signerAt(p schsm.Place, public []byte) Signer {
	return func(m hsm.Mechanism, data []byte) (signature []byte, err error) {
		k, err := pubkey.Parse(public)
		switch {
		case err != nil:
		case m == hsm.RSAPKCS1:
			signature, err = p.SignRSA(data, (k.Bits+7)/8)
		case m == hsm.ECDSA:
			signature, err = p.SignECDSA(data, len(k.Point())/2)
		default:
			err = &hsm.Error{Code: hsm.Unsupported, Detail: "only RSA and EC keys are copied between these cards"}
		}
		return signature, cardError(err, hsm.NotProved)
	}
}

// cardError translates an error of the card into the one that a PKCS#11 module would return. A refusal without a known cause gets
// the code kind.
func cardError(err error, kind hsm.Code) error {
	switch status, refused := errors.AsType[schsm.Status](err); {
	case errors.Is(err, schsm.ErrGone):
		return &hsm.Error{Code: hsm.NoToken, Detail: err.Error(), RV: pkcs11.CKR_DEVICE_REMOVED}
	case errors.Is(err, schsm.ErrNames):
		return &hsm.Error{Code: hsm.BadInput, Detail: err.Error()}
	case status == schsm.NotLoggedIn:
		return pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
	case status == schsm.Full:
		return pkcs11.Error(pkcs11.CKR_DEVICE_MEMORY)
	case refused:
		return &hsm.Error{Code: kind, Detail: err.Error()}
	}
	return err
}

// A Signer signs with a key that may have no handle yet.
type Signer func(m hsm.Mechanism, data []byte) ([]byte, error)
