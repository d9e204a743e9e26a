package reader

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/miekg/pkcs11"
)

// curves are those of new keys, the best first. Not every card has all.
var curves = []asn1.ObjectIdentifier{{1, 3, 132, 0, 34}, {1, 2, 840, 10045, 3, 1, 7}} // P-384, P-256

// keyLabel is the label of the keys that Prepare creates.
const keyLabel = "Keyferry"

// CheckPrepare returns why Prepare cannot work on the card, if that is known without the PIN.
func (c Card) CheckPrepare() error {
	if c.PIV {
		return Errorf(Unfit, "Keyferry cannot create a key on card %s. %s", c.Name(), pivAdvice)
	}
	return nil
}

// Prepare creates a key for key agreement on the card, and tests it once.
func (r *Reader) Prepare(c Card, pin []byte) (Key, error) {
	if err := c.CheckPrepare(); err != nil {
		return Key{}, err
	}

	id := make([]byte, 8)
	rand.Read(id)
	var made []Key
	err := r.use(c, true, func(s pkcs11.SessionHandle) (err error) {
		for _, curve := range curves {
			params, perr := asn1.Marshal(curve)
			if perr != nil {
				return perr
			}

			if _, _, err = r.ctx.GenerateKeyPair(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_EC_KEY_PAIR_GEN, nil)}, []*pkcs11.Attribute{
				pkcs11.NewAttribute(pkcs11.CKA_TOKEN, true), pkcs11.NewAttribute(pkcs11.CKA_PRIVATE, false), pkcs11.NewAttribute(pkcs11.CKA_EC_PARAMS, params),
				pkcs11.NewAttribute(pkcs11.CKA_DERIVE, true), pkcs11.NewAttribute(pkcs11.CKA_ID, id), pkcs11.NewAttribute(pkcs11.CKA_LABEL, keyLabel),
			}, []*pkcs11.Attribute{
				pkcs11.NewAttribute(pkcs11.CKA_TOKEN, true), pkcs11.NewAttribute(pkcs11.CKA_PRIVATE, true),
				pkcs11.NewAttribute(pkcs11.CKA_SENSITIVE, true), pkcs11.NewAttribute(pkcs11.CKA_EXTRACTABLE, false),
				pkcs11.NewAttribute(pkcs11.CKA_DERIVE, true), pkcs11.NewAttribute(pkcs11.CKA_ID, id), pkcs11.NewAttribute(pkcs11.CKA_LABEL, keyLabel),
			}); err == nil {
				break
			}
		}
		if err != nil {
			return fmt.Errorf("the card cannot create a key through PKCS#11: create an EC key with the tool of its manufacturer, and try again (%w)", err)
		}
		made, err = r.keys(s)
		return err
	}, pin)
	if err != nil {
		return Key{}, err
	}

	i := slices.IndexFunc(made, func(k Key) bool { return k.ID == hex.EncodeToString(id) })
	if i < 0 {
		return Key{}, fmt.Errorf("card %s has created a key, and does not show its public half", c.Name())
	}
	return made[i], r.Use(c, made[i], pin, testAgreement)
}

// testAgreement checks that the card has the private half of its public key: both sides of a key agreement must get the same secret.
func testAgreement(key ecdh.KeyExchanger) error {
	fresh, err := key.Curve().GenerateKey(rand.Reader)
	if err != nil {
		return err
	}

	got, err := key.ECDH(fresh.PublicKey())
	if err != nil {
		return err
	}

	want, err := fresh.ECDH(key.PublicKey())
	if err == nil && !bytes.Equal(got, want) {
		err = Errorf(Unfit, "the card does not have the private key that belongs to its public key. "+
			"If the key was replaced, it needs a new certificate: see docs/reference/custodians-and-cards.md")
	}
	return err
}

// ChangePIN gives the card another PIN, and proves it by a login. With a PIN pad, both are empty.
func (r *Reader) ChangePIN(c Card, old, next []byte) error {
	if c.YubiKey != "" && c.readYubiKeySerial() != c.YubiKey {
		return c.swapped()
	}
	if err := r.setPIN(c, old, next); err != nil {
		return err
	}
	if err := r.use(c, false, func(pkcs11.SessionHandle) error { return nil }, next); err != nil {
		return Errorf(Uncertain, "the card reports that its PIN has changed, but keep both PINs, because the test of the new one has failed: %w", err)
	}
	return nil
}

func (r *Reader) setPIN(c Card, old, next []byte) error {
	return r.use(c, true, func(s pkcs11.SessionHandle) (err error) {
		if len(old) == 0 {
			err = r.setPINAtPad(s)
		} else {
			err = r.ctx.SetPIN(s, string(old), string(next))
		}

		switch code, _ := errors.AsType[pkcs11.Error](err); code {
		case pkcs11.CKR_OK, pkcs11.CKR_PIN_INCORRECT, pkcs11.CKR_PIN_LOCKED, pkcs11.CKR_FUNCTION_CANCELED,
			pkcs11.CKR_FUNCTION_NOT_SUPPORTED, pkcs11.CKR_TOKEN_WRITE_PROTECTED:
			return err
		case pkcs11.CKR_PIN_LEN_RANGE, pkcs11.CKR_PIN_INVALID, pkcs11.CKR_DATA_INVALID, pkcs11.CKR_ARGUMENTS_BAD:
			if len(old) == 0 { // OpenSC checks the length of a PIV card's new PIN before it asks the pad
				return Errorf(NoPadChange, "the PIN of card %s is unchanged: the PIN pad could not set the new one. Enter both PINs with the keyboard instead", c.Name())
			}
			return Errorf(BadPIN, "card %s does not accept the new PIN, and keeps the old one. Most cards take 6 to 8 digits", c.Name())
		}

		// Libraries report a refusal like a lost connection. The login has restored all tries, so the old PIN can be tested.
		if len(old) > 0 && r.present(c) && r.mayTry(c, s, [][]byte{old}) == nil && r.loginAgain(s, old) == nil {
			return Errorf(BadPIN, "card %s has refused the new PIN, and keeps the old one. "+
				"It may have rules for PINs: avoid repeated digits, sequences and common PINs", c.Name())
		}
		return c.Interrupted()
	}, old, next)
}
