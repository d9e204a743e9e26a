package reader

import (
	"crypto/ecdh"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// Answer answers a request with a key of the card, and returns the text of the answer. It calls next before each key agreement,
// for which the holder may have to touch the card.
func (r *Reader) Answer(c Card, k Key, pin []byte, asked card.Asked, next func()) (text string, err error) {
	if err := c.CheckFor(k, asked); err != nil {
		return "", err
	}

	err = r.exchange(c, k, pin, next, func(key ecdh.KeyExchanger) error {
		if asked.Do == card.Register { // opening a slot takes several agreements after one PIN, so registration takes two
			if err := testAgreement(key); err != nil {
				return err
			}
		}
		answer, err := asked.Answer(key)
		if err == nil {
			text, err = answer.Text()
		}
		return err
	})

	return text, err
}

// Use lets f use a key of the card. The PIN goes to the card only; with a PIN pad it is empty.
func (r *Reader) Use(c Card, k Key, pin []byte, f func(ecdh.KeyExchanger) error) error {
	return r.exchange(c, k, pin, func() {}, f)
}

func (r *Reader) exchange(c Card, k Key, pin []byte, next func(), f func(ecdh.KeyExchanger) error) error {
	public, err := hsm.PointOn(k.Point)
	if err != nil {
		return err
	}

	return r.use(c, false, func(s pkcs11.SessionHandle) error {
		id, err := hex.DecodeString(k.ID)
		if err != nil {
			return err
		}
		private, err := r.find(s, pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), pkcs11.NewAttribute(pkcs11.CKA_ID, id))
		if err != nil {
			return err
		}
		if len(private) != 1 {
			return fmt.Errorf("card %s has %d private keys with the ID %s, and one is needed", c.Name(), len(private), k.ID)
		}
		return f(&exchanger{reader: r, card: c, session: s, private: private[0], public: public, pin: pin, next: next})
	}, pin)
}

// An exchanger is the private key on a card.
type exchanger struct {
	reader  *Reader
	card    Card
	session pkcs11.SessionHandle
	private pkcs11.ObjectHandle
	public  *ecdh.PublicKey
	pin     []byte
	next    func() // is called before each key agreement
}

// Software reports whether the card is a file.
func (e *exchanger) Software() bool { return e.card.Software }

func (e *exchanger) PublicKey() *ecdh.PublicKey { return e.public }
func (e *exchanger) Curve() ecdh.Curve          { return e.public.Curve() }

// touchWait tells the two reasons for a refusal apart. A card refuses at once without its PIN, and after 15 seconds without a touch.
const touchWait = 10 * time.Second

// ECDH gives the PIN again if the card refuses. Some keys need it before each use, and CKA_ALWAYS_AUTHENTICATE does not show all of
// them: OpenSC and older versions of ykcs11 take it from a table of slots.
func (e *exchanger) ECDH(with *ecdh.PublicKey) ([]byte, error) {
	began := time.Now()
	e.next()
	secret, err := e.agree(with.Bytes())
	if refused(err) && time.Since(began) < touchWait {
		if err := e.authenticate(); err != nil {
			return nil, err
		}
		secret, err = e.agree(with.Bytes())
	}

	switch {
	case refused(err) && len(e.pin) == 0:
		return nil, Errorf(Failed, "card %s has accepted the PIN, and did not use its key. %s. "+
			"If the key needs the PIN for each use, try a reader without a PIN pad (%w)", e.card.Name(), touchAdvice, err)
	case refused(err):
		return nil, Errorf(Failed, "card %s has accepted the PIN, and did not use its key. %s (%w)", e.card.Name(), touchAdvice, err)
	case e.card.PIV && errors.Is(err, pkcs11.Error(pkcs11.CKR_KEY_TYPE_INCONSISTENT)):
		return nil, e.card.wrongSlot()
	case err != nil:
		return nil, fmt.Errorf("the key cannot agree on secrets: %w", err)
	}

	return secret, nil
}

// refused reports whether the card may have wanted its PIN or a touch. ykcs11 has one error for every failure.
func refused(err error) bool {
	return errors.Is(err, pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)) || errors.Is(err, pkcs11.Error(pkcs11.CKR_FUNCTION_FAILED))
}

// authenticate gives the PIN for the next use of the key. ykcs11 allows that kind of login only for signatures and decryption.
func (e *exchanger) authenticate() error {
	if err := e.reader.mayTry(e.card, e.session, [][]byte{e.pin}); err != nil {
		return err
	}
	err := e.reader.ctx.Login(e.session, pkcs11.CKU_CONTEXT_SPECIFIC, string(e.pin))
	switch code, _ := errors.AsType[pkcs11.Error](err); code {
	case pkcs11.CKR_USER_TYPE_INVALID, pkcs11.CKR_OPERATION_NOT_INITIALIZED:
		return e.reader.loginAgain(e.session, e.pin)
	}
	return err
}

func (e *exchanger) agree(point []byte) ([]byte, error) {
	ctx := e.reader.ctx
	mechanism := pkcs11.NewMechanism(pkcs11.CKM_ECDH1_DERIVE, pkcs11.NewECDH1DeriveParams(pkcs11.CKD_NULL, nil, point))
	secret, err := ctx.DeriveKey(e.session, []*pkcs11.Mechanism{mechanism}, e.private, []*pkcs11.Attribute{
		pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), pkcs11.NewAttribute(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_GENERIC_SECRET),
		pkcs11.NewAttribute(pkcs11.CKA_TOKEN, false), pkcs11.NewAttribute(pkcs11.CKA_SENSITIVE, false),
		pkcs11.NewAttribute(pkcs11.CKA_EXTRACTABLE, true), pkcs11.NewAttribute(pkcs11.CKA_VALUE_LEN, len(point)/2)})
	if err != nil {
		return nil, err
	}
	defer ctx.DestroyObject(e.session, secret)

	v, err := ctx.GetAttributeValue(e.session, secret, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_VALUE, nil)})
	if err != nil {
		return nil, err
	}
	return v[0].Value, nil
}
