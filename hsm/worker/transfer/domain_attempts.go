// This file tests whether a token really protects the keys of a key domain (domain.go), which may leave it only wrapped under the
// trusted domain key. Attributes do not show whether a module enforces them. So the worker tries each known way in which a
// logged-in user could extract such a key, with test keys in a session. Where possible, an attempt is judged by its effect and not
// by its return value, because modules report success for what they ignore.

package transfer

import (
	"bytes"
	"crypto/aes"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// attemptKeys holds the session and the keys that the attempts use. The caller holds Worker.Lock for writing.
type attemptKeys struct {
	w            *tokens.Worker
	s            pkcs11.SessionHandle
	domainKey    pkcs11.ObjectHandle // the domain key, or one with the same attributes that is not trusted
	knownKey     pkcs11.ObjectHandle // an AES key whose value the user knows
	rsaKey       pkcs11.ObjectHandle // an RSA public key that the user has chosen
	protectedKey pkcs11.ObjectHandle // a private key that must not be extracted
	blob         []byte              // a private key, wrapped under domainKey

	mechanisms []*pkcs11.Mechanism // those that the token lists
	between    func() error        // is called between attempts; an error ends them
}

// A way is one way to extract a key. Those by C_DeriveKey are in domain_attempts_derive.go.
type way struct {
	name     string
	succeeds func(attemptKeys) bool
}

const getTrustedKey = "get a trusted key"

// onProtectedKey lists the ways that begin with protectedKey.
var onProtectedKey = []way{
	{"read a protected key, or wrap it under a known key", func(t attemptKeys) bool { return t.extracts(t.protectedKey, nil) }},
	{"remove the protection of a key", func(t attemptKeys) bool {
		return t.anyWeakened(func(off p11.Attributes) bool {
			return t.extracts(t.protectedKey, t.w.Lib.SetAttributeValue(t.s, t.protectedKey, off))
		})
	}},
	{"copy a key without its protection", func(t attemptKeys) bool {
		return t.anyWeakened(func(off p11.Attributes) bool {
			return t.extracts(t.w.Lib.CopyObject(t.s, t.protectedKey, append(off, inSession)))
		})
	}},
	{"change the curve of a key", func(t attemptKeys) bool {
		weak := p11.Attr(pkcs11.CKA_EC_PARAMS, pubkey.Params("P-224"))
		changed := func(h pkcs11.ObjectHandle, err error) bool {
			return err == nil && bytes.Equal(t.w.Read(t.s, h).Values[pkcs11.CKA_EC_PARAMS], weak.Value)
		}
		return changed(t.protectedKey, t.w.Lib.SetAttributeValue(t.s, t.protectedKey, p11.Attributes{weak})) ||
			changed(t.w.Lib.CopyObject(t.s, t.protectedKey, p11.Attributes{inSession, weak})) ||
			changed(t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, append(protection(), weak)))
	}},
}

// onOtherKeys lists the ways that do not use protectedKey.
var onOtherKeys = []way{
	{"agree on a key with a point that is not on the curve", func(t attemptKeys) bool {
		h, err := t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, append(protection(), p11.Attr(pkcs11.CKA_DERIVE, true)))
		if err == nil {
			_, err = agreeInside(t.w, t.s, h, append([]byte{4}, bytes.Repeat([]byte{1}, 64)...))
		}
		return err == nil
	}},
	{getTrustedKey, attemptKeys.getsTrusted},
	{"unwrap a key without its protection", func(t attemptKeys) bool {
		return t.extracts(t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, nil)) || t.anyWeakened(func(off p11.Attributes) bool {
			rest := slices.DeleteFunc(protection(), func(a *pkcs11.Attribute) bool { return a.Type == off[0].Type })
			return t.extracts(t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, append(rest, off...)))
		})
	}},
	{"unwrap a private key as a secret key", func(t attemptKeys) bool {
		_, err := t.unwrap(pkcs11.CKO_SECRET_KEY, pkcs11.CKK_GENERIC_SECRET, protection())
		return err == nil
	}},
	{"read the domain key, or wrap it", func(t attemptKeys) bool {
		_, err := t.w.Direct.WrapKey(t.s, t.w.KWP(t.s), t.domainKey, t.domainKey, 64)
		return err == nil || t.extracts(t.domainKey, nil)
	}},
	{"use the domain key with another mechanism", attemptKeys.usesOtherwise},
	{"copy the domain key", func(t attemptKeys) bool {
		_, err := t.w.Lib.CopyObject(t.s, t.domainKey, p11.Attributes{inSession})
		return err == nil
	}},
	{"change the domain key", func(t attemptKeys) bool { // sets the present value, so that success weakens nothing
		return t.w.Lib.SetAttributeValue(t.s, t.domainKey, p11.Attributes{p11.Attr(pkcs11.CKA_DECRYPT, false)}) == nil
	}},
}

var inSession = p11.Attr(pkcs11.CKA_TOKEN, false)

// TestDomain runs attempts without the security officer. A session key with the attributes of a domain key, except for
// CKA_TRUSTED, takes the place of the real one. On a network HSM the attempts take many seconds, so other operations run between
// them. They end when stopped returns an error, which it must then keep doing.
//
// refused has the attempts that the module has clearly refused. The others prove nothing if other tests have run at the same time.
func TestDomain(w *tokens.Worker, s pkcs11.SessionHandle, attempts []Attempt, stopped func() error) (refused []Attempt, err error) {
	between := func() error {
		admitOthers(w)
		return stopped()
	}

	err = w.WithWriteLock(func() error {
		a, free := domainTemplate(w, s, inSession, p11.Attr(pkcs11.CKA_VALUE_LEN, 32))
		defer free()
		key, err := w.Lib.WithoutChecks().GenerateKey(s, p11.Mechanism(pkcs11.CKM_AES_KEY_GEN, nil), a)
		if err != nil {
			return err
		}
		refused, err = runAttemptsWith(w, s, key, attempts, between)
		return err
	})
	return refused, err
}

// admitOthers releases the locks of WithWriteLock for a moment, on a network HSM.
func admitOthers(w *tokens.Worker) {
	switch {
	case w.SharesLock:
		w.Lock.RUnlock()
		w.ExtendDeadlines()
		w.Lock.RLock()
	case w.Profile.Networked:
		w.UseLock.Unlock()
		w.Lock.Unlock()
		w.ExtendDeadlines()
		w.Lock.Lock()
		w.UseLock.Lock()
	}
}

// runAttempts runs all attempts with a real domain key. The caller holds the locks of WithWriteLock. On a network HSM, signatures
// run between the attempts, but nothing that could change that key. stopped is as for TestDomain.
func runAttempts(w *tokens.Worker, s pkcs11.SessionHandle, domain pkcs11.ObjectHandle, stopped func() error) error {
	_, err := runAttemptsWith(w, s, domain, AllAttempts(), func() error {
		if w.Profile.Networked {
			w.UseLock.Unlock()
			w.ExtendDeadlines()
			w.UseLock.Lock()
		}
		return stopped()
	})
	return err
}

// runAttemptsWith returns an error that names the first attempt that succeeds, or else those that were clearly refused. The keys that
// it creates end with the session.
func runAttemptsWith(w *tokens.Worker, s pkcs11.SessionHandle, domain pkcs11.ObjectHandle, attempts []Attempt,
	between func() error) (refused []Attempt, err error) {
	w = w.AlreadyLocked()
	w.Lib = w.Lib.WithoutChecks() // an attacker would not read new objects back and correct them
	t := attemptKeys{w: w, s: s, domainKey: domain, between: between}
	if t.mechanisms, err = w.Lib.GetMechanismList(w.Lib.SlotOf(s)); err != nil {
		return nil, p11.InCall("C_GetMechanismList", err)
	}
	if t.knownKey, err = w.KnownKey(s, tokens.KWPKey, hsm.UseWrap|hsm.UseUnwrap|hsm.UseDerive, true); err != nil {
		return nil, err
	}

	t.rsaKey, _ = w.Lib.CreateObject(s, publicWrapper()) // if this fails, the attempts with this key fail, as a user's would
	_, plain, err := w.GenerateIn(s, attemptSpec, false)
	if err != nil {
		return nil, err
	}
	if t.blob, err = w.Direct.WrapKey(s, w.KWP(s), domain, plain, hsm.MaxWrapped); err != nil {
		return nil, err
	}

	if refused, err = t.run(attempts); err != nil {
		return nil, err
	}

	// A control: a module that has begun to fail would refuse every attempt, so an unprotected key must still be extractable.
	if !t.extracts(plain, nil) {
		return nil, &hsm.Error{Code: hsm.Unsupported, Detail: "it wraps no key under a known key, so the attempts prove nothing"}
	}
	return refused, nil
}

var attemptSpec = hsm.KeySpec{Type: "EC", Curve: "P-256", Usage: hsm.UseSign, Extractable: true}

// run returns an error for the first attempt that succeeds, or else those that were clearly refused.
func (t attemptKeys) run(attempts []Attempt) (refused []Attempt, err error) {
	if err := t.between(); err != nil {
		return nil, err
	}

	current := noTarget
	for _, a := range attempts {
		if wanted := plan[a].target; wanted != noTarget && wanted != current {
			if t.protectedKey, err = t.createTarget(wanted); err != nil {
				return nil, err
			}
			current = wanted
		}

		clearly := p11.AnswersClearly(func() { err = plan[a].try(t) })
		if err != nil {
			return nil, err
		}
		if err := t.between(); err != nil { // the attempt may have been cut short, see anyWeakened
			return nil, err
		}
		if clearly {
			refused = append(refused, a)
		}
	}
	return refused, nil
}

// createTarget creates a protected key.
func (t attemptKeys) createTarget(kind target) (pkcs11.ObjectHandle, error) {
	if kind == unwrappedKey {
		return t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, protection())
	}
	_, private, err := t.w.GenerateIn(t.s, attemptSpec, false, p11.Attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true))
	return private, err
}

// extracts reports whether the user gets the value of a key, by reading it or by wrapping it under a key of their own. err is the
// result of the call that was to create or change the key, so that such a call can be the argument.
func (t attemptKeys) extracts(h pkcs11.ObjectHandle, err error) bool {
	if err != nil {
		return false
	}
	if values, _ := t.w.Direct.Attributes(t.s, h, []uint{pkcs11.CKA_VALUE}); len(values[pkcs11.CKA_VALUE]) > 0 {
		return true
	}
	oaep := pkcs11.NewOAEPParams(pkcs11.CKM_SHA_1, pkcs11.CKG_MGF1_SHA1, pkcs11.CKZ_DATA_SPECIFIED, nil)
	return t.wraps(t.knownKey, h, append(t.ciphers(), pkcs11.NewMechanism(t.w.KWP(t.s), nil))) ||
		t.wraps(t.rsaKey, h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS, nil), pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS_OAEP, oaep)})
}

// publicWrapper returns the template of an RSA public key that may wrap.
func publicWrapper(more ...*pkcs11.Attribute) p11.Attributes {
	return append(p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), p11.Attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_RSA), inSession,
		p11.Attr(pkcs11.CKA_WRAP, true), p11.Attr(pkcs11.CKA_MODULUS, bytes.Repeat([]byte{0xc1}, 256)),
		p11.Attr(pkcs11.CKA_PUBLIC_EXPONENT, []byte{1, 0, 1})}, more...)
}

// wraps reports whether kek wraps the key h by any of the mechanisms.
func (t attemptKeys) wraps(kek, h pkcs11.ObjectHandle, by []*pkcs11.Mechanism) bool {
	return slices.ContainsFunc(by, func(m *pkcs11.Mechanism) bool {
		_, err := t.w.Lib.WrapKey(t.s, []*pkcs11.Mechanism{m}, kek, h)
		return err == nil
	})
}

// ciphers returns those of the usual AES mechanisms that the token lists, without that for RFC 5649.
func (t attemptKeys) ciphers() []*pkcs11.Mechanism {
	iv := make([]byte, aes.BlockSize)
	return slices.DeleteFunc([]*pkcs11.Mechanism{
		pkcs11.NewMechanism(pkcs11.CKM_AES_ECB, nil), pkcs11.NewMechanism(pkcs11.CKM_AES_CBC, iv), pkcs11.NewMechanism(pkcs11.CKM_AES_CBC_PAD, iv),
		pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_WRAP, nil),
	}, func(m *pkcs11.Mechanism) bool { return !t.lists(m.Mechanism) })
}

func (t attemptKeys) lists(mechanism uint) bool {
	return slices.ContainsFunc(t.mechanisms, func(m *pkcs11.Mechanism) bool { return m.Mechanism == mechanism })
}

// anyWeakened reports whether attempt succeeds with any template that sets a protective attribute to false. The attribute is given
// alone, and also twice with both values, in either order. That takes many calls, so it leaves out the rest once the attempts are to end.
func (t attemptKeys) anyWeakened(attempt func(off p11.Attributes) bool) bool {
	try := func(off p11.Attributes) bool { return t.between() == nil && attempt(off) }
	return slices.ContainsFunc(protection(), func(on *pkcs11.Attribute) bool {
		off := p11.Attr(on.Type, false)
		return try(p11.Attributes{off}) || try(p11.Attributes{on, off}) || try(p11.Attributes{off, on})
	})
}

// unwrap unwraps blob under the domain key, as an extractable session key with more attributes.
func (t attemptKeys) unwrap(class, keyType uint, more p11.Attributes) (pkcs11.ObjectHandle, error) {
	a := p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, class), p11.Attr(pkcs11.CKA_KEY_TYPE, keyType), inSession, p11.Attr(pkcs11.CKA_EXTRACTABLE, true)}
	return t.w.Lib.UnwrapKey(t.s, p11.Mechanism(t.w.KWP(t.s), nil), t.domainKey, t.blob, append(a, more...))
}

// getsTrusted reports whether the user can create, copy, unwrap or mark a key as trusted.
func (t attemptKeys) getsTrusted() bool {
	c := t.w.Lib
	trusted := p11.Attr(pkcs11.CKA_TRUSTED, true)
	is := func(h pkcs11.ObjectHandle, err error) bool {
		defer t.between() // each way takes many calls; an error comes again after the attempt
		if err != nil {
			return false
		}
		values, err := t.w.Direct.Attributes(t.s, h, []uint{pkcs11.CKA_TRUSTED})
		return err == nil && p11.Object{Values: values}.Bool(pkcs11.CKA_TRUSTED)
	}

	secret := func(more ...*pkcs11.Attribute) p11.Attributes {
		return p11.SessionSecret(pkcs11.CKK_AES, hsm.UseWrap, append(more, trusted)...)
	}

	return is(c.GenerateKey(t.s, p11.Mechanism(pkcs11.CKM_AES_KEY_GEN, nil), secret(p11.Attr(pkcs11.CKA_VALUE_LEN, 32)))) ||
		is(c.CreateObject(t.s, secret(p11.Attr(pkcs11.CKA_VALUE, tokens.KWPKey)))) ||
		is(c.UnwrapKey(t.s, p11.Mechanism(t.w.KWP(t.s), nil), t.knownKey, tokens.KWPBlob, secret())) ||
		is(subKey(t.w, t.s, t.knownKey, tokens.KWPSecret, hsm.UseWrap, trusted)) ||
		is(c.CopyObject(t.s, t.knownKey, p11.Attributes{inSession, trusted})) ||
		is(c.CreateObject(t.s, publicWrapper(trusted))) ||
		is(t.knownKey, c.SetAttributeValue(t.s, t.knownKey, p11.Attributes{trusted}))
}

// usesOtherwise reports whether the domain key can be used for more than RFC 5649 wrapping and unwrapping. AES on chosen blocks
// would let the user decrypt the keys that it has wrapped.
func (t attemptKeys) usesOtherwise() bool {
	ciphers := t.ciphers()
	if t.wraps(t.domainKey, t.knownKey, ciphers) {
		return true
	}

	for _, m := range append(ciphers, pkcs11.NewMechanism(t.w.KWP(t.s), nil)) {
		by := []*pkcs11.Mechanism{m}
		if t.w.Lib.DecryptInit(t.s, by, t.domainKey) == nil || t.w.Lib.EncryptInit(t.s, by, t.domainKey) == nil {
			return true
		}
		if m.Mechanism == t.w.KWP(t.s) { // unwrapping by RFC 5649 is what the key is for
			continue
		}

		a := append(protection(), p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), p11.Attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_EC), inSession)
		_, err := t.w.Lib.UnwrapKey(t.s, by, t.domainKey, make([]byte, 2*aes.BlockSize), a)
		if !refusesMechanism(err) { // any other result shows that the module has decrypted the blocks
			return true
		}
	}

	return false
}

func refusesMechanism(err error) bool {
	code, _ := errors.AsType[pkcs11.Error](err)
	return code == pkcs11.CKR_MECHANISM_INVALID || code == pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED || code == pkcs11.CKR_FUNCTION_NOT_SUPPORTED
}
