package worker

import (
	"bytes"
	"crypto/aes"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pubkey"
	"github.com/miekg/pkcs11"
)

// A module's attributes do not show whether it enforces them. So the worker tries what a user could do to take a key out of a domain,
// with test keys in a session. Where possible, an attempt counts by its effect, because modules report success for what they ignore.

// A trial holds the keys of the attempts. The caller holds the lock for writing.
type trial struct {
	w      *worker
	s      pkcs11.SessionHandle
	domain pkcs11.ObjectHandle // the domain key, or one with the same attributes that is not trusted
	own    pkcs11.ObjectHandle // a key whose value the user knows
	public pkcs11.ObjectHandle // an RSA key of the user
	key    pkcs11.ObjectHandle // a protected key
	blob   []byte              // a key under domain
}

// attempts lists the ways to take a key, except those in attempts_derive.go. Each reports whether it has succeeded.
var attempts = []struct {
	name string
	try  func(trial) bool
}{
	{"read a protected key, or wrap it under a known key", func(t trial) bool { return t.takes(t.key, nil) }},
	{"remove the protection of a key", func(t trial) bool {
		return t.anyWeakened(func(off attributes) bool { return t.takes(t.key, t.w.ctx.SetAttributeValue(t.s, t.key, off)) })
	}},
	{"copy a key without its protection", func(t trial) bool {
		return t.anyWeakened(func(off attributes) bool { return t.takes(t.w.ctx.CopyObject(t.s, t.key, append(off, inSession))) })
	}},
	{"change the curve of a key", func(t trial) bool {
		weak := attr(pkcs11.CKA_EC_PARAMS, pubkey.Params("P-224"))
		changed := func(h pkcs11.ObjectHandle, err error) bool {
			return err == nil && bytes.Equal(t.w.read(t.s, h).values[pkcs11.CKA_EC_PARAMS], weak.Value)
		}
		return changed(t.key, t.w.ctx.SetAttributeValue(t.s, t.key, attributes{weak})) || changed(t.w.ctx.CopyObject(t.s, t.key, attributes{inSession, weak})) ||
			changed(t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, append(protection(), weak)))
	}},
	{"agree on a key with a point that is not on the curve", func(t trial) bool {
		h, err := t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, append(protection(), attr(pkcs11.CKA_DERIVE, true)))
		if err == nil {
			_, err = t.w.agreeInside(t.s, h, append([]byte{4}, bytes.Repeat([]byte{1}, 64)...))
		}
		return err == nil
	}},
	{"get a trusted key", trial.getsTrusted},
	{"unwrap a key without its protection", func(t trial) bool {
		return t.takes(t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, nil)) || t.anyWeakened(func(off attributes) bool {
			rest := slices.DeleteFunc(protection(), func(a *pkcs11.Attribute) bool { return a.Type == off[0].Type })
			return t.takes(t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, append(rest, off...)))
		})
	}},
	{"unwrap a private key as a secret key", func(t trial) bool {
		_, err := t.unwrap(pkcs11.CKO_SECRET_KEY, pkcs11.CKK_GENERIC_SECRET, protection())
		return err == nil
	}},
	{"read the domain key, or wrap it", func(t trial) bool {
		_, err := t.w.direct.wrapKey(t.s, t.w.kwp(t.s), t.domain, t.domain, 64)
		return err == nil || t.takes(t.domain, nil)
	}},
	{"use the domain key with another mechanism", trial.usesOtherwise},
	{"copy the domain key", func(t trial) bool {
		_, err := t.w.ctx.CopyObject(t.s, t.domain, attributes{inSession})
		return err == nil
	}},
	{"change the domain key", func(t trial) bool { // with the value that it has, so that nothing is weakened
		return t.w.ctx.SetAttributeValue(t.s, t.domain, attributes{attr(pkcs11.CKA_DECRYPT, false)}) == nil
	}},
}

var inSession = attr(pkcs11.CKA_TOKEN, false)

// testDomain makes the attempts without the security officer, on a key that is not trusted.
func (w *worker) testDomain(s pkcs11.SessionHandle) error {
	return w.writing(func() error {
		a, free := w.domainTemplate(s, inSession, attr(pkcs11.CKA_VALUE_LEN, 32))
		defer free()
		key, err := w.ctx.withoutChecks().GenerateKey(s, mechanism(pkcs11.CKM_AES_KEY_GEN, nil), a)
		if err != nil {
			return err
		}
		return w.attempt(s, key)
	})
}

// attempt returns an error that names the first attempt that succeeds. The keys that it creates end with the session.
func (w *worker) attempt(s pkcs11.SessionHandle, domain pkcs11.ObjectHandle) (err error) {
	w = w.inside()
	w.ctx = w.ctx.withoutChecks() // a user corrects nothing
	t := trial{w: w, s: s, domain: domain}
	if t.own, err = w.knownKey(s, kwpKey, hsm.UseWrap|hsm.UseUnwrap|hsm.UseDerive, true); err != nil {
		return err
	}
	t.public, _ = w.ctx.CreateObject(s, publicWrapper()) // without it, the attempts with it fail as the user's would
	spec := hsm.KeySpec{Type: "EC", Curve: "P-256", Usage: hsm.UseSign, Extractable: true}
	_, plain, err := w.generateIn(s, spec, false)
	if err != nil {
		return err
	}
	if t.blob, err = w.direct.wrapKey(s, w.kwp(s), domain, plain, hsm.MaxWrapped); err != nil {
		return err
	}
	defer func() { // a module that has begun to fail would refuse everything
		if err == nil && !t.takes(plain, nil) {
			err = &hsm.Error{Code: hsm.Unsupported, Detail: "it wraps no key under a known key, so the attempts prove nothing"}
		}
	}()
	if _, t.key, err = w.generateIn(s, spec, false, attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true)); err != nil {
		return err
	}
	if err := t.all(); err != nil {
		return err
	}
	if t.key, err = t.unwrap(pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, protection()); err != nil {
		return err
	}
	return t.all()
}

func (t trial) all() error {
	for _, a := range attempts {
		if a.try(t) {
			return &hsm.Error{Code: hsm.Unprotected, Detail: "a user can " + a.name}
		}
	}
	return t.derivations()
}

// takes reports whether the user gets the value of a key. err is that of the call that was to create or change it.
func (t trial) takes(h pkcs11.ObjectHandle, err error) bool {
	if err != nil {
		return false
	}
	if values, _ := t.w.direct.attributes(t.s, h, []uint{pkcs11.CKA_VALUE}); len(values[pkcs11.CKA_VALUE]) > 0 {
		return true
	}
	oaep := pkcs11.NewOAEPParams(pkcs11.CKM_SHA_1, pkcs11.CKG_MGF1_SHA1, pkcs11.CKZ_DATA_SPECIFIED, nil)
	return t.wraps(t.own, h, append(t.ciphers(), pkcs11.NewMechanism(t.w.kwp(t.s), nil))) ||
		t.wraps(t.public, h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS, nil), pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS_OAEP, oaep)})
}

// publicWrapper describes an RSA public key that may wrap.
func publicWrapper(more ...*pkcs11.Attribute) attributes {
	return append(attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_RSA), inSession, attr(pkcs11.CKA_WRAP, true),
		attr(pkcs11.CKA_MODULUS, bytes.Repeat([]byte{0xc1}, 256)), attr(pkcs11.CKA_PUBLIC_EXPONENT, []byte{1, 0, 1})}, more...)
}

// wraps reports whether a key wraps another by one of the mechanisms.
func (t trial) wraps(kek, h pkcs11.ObjectHandle, by []*pkcs11.Mechanism) bool {
	return slices.ContainsFunc(by, func(m *pkcs11.Mechanism) bool {
		_, err := t.w.ctx.WrapKey(t.s, []*pkcs11.Mechanism{m}, kek, h)
		return err == nil
	})
}

// ciphers returns the token's mechanisms for AES, except that for RFC 5649.
func (t trial) ciphers() []*pkcs11.Mechanism {
	iv := make([]byte, aes.BlockSize)
	return slices.DeleteFunc([]*pkcs11.Mechanism{
		pkcs11.NewMechanism(pkcs11.CKM_AES_ECB, nil), pkcs11.NewMechanism(pkcs11.CKM_AES_CBC, iv), pkcs11.NewMechanism(pkcs11.CKM_AES_CBC_PAD, iv),
		pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_WRAP, nil),
	}, func(m *pkcs11.Mechanism) bool { return !t.w.listsMechanism(t.s, m.Mechanism) })
}

// anyWeakened calls try with each template that switches a protection off, also after it was named once.
func (trial) anyWeakened(try func(off attributes) bool) bool {
	return slices.ContainsFunc(protection(), func(on *pkcs11.Attribute) bool {
		off := attr(on.Type, false)
		return try(attributes{off}) || try(attributes{on, off}) || try(attributes{off, on})
	})
}

func (t trial) unwrap(class, keyType uint, more attributes) (pkcs11.ObjectHandle, error) {
	a := attributes{attr(pkcs11.CKA_CLASS, class), attr(pkcs11.CKA_KEY_TYPE, keyType), inSession, attr(pkcs11.CKA_EXTRACTABLE, true)}
	return t.w.ctx.UnwrapKey(t.s, mechanism(t.w.kwp(t.s), nil), t.domain, t.blob, append(a, more...))
}

// getsTrusted reports whether the user can create, copy, unwrap or mark a key as trusted.
func (t trial) getsTrusted() bool {
	c, trusted := t.w.ctx, attr(pkcs11.CKA_TRUSTED, true)
	is := func(h pkcs11.ObjectHandle, err error) bool {
		if err != nil {
			return false
		}
		values, err := t.w.direct.attributes(t.s, h, []uint{pkcs11.CKA_TRUSTED})
		return err == nil && object{values: values}.bool(pkcs11.CKA_TRUSTED)
	}
	secret := func(more ...*pkcs11.Attribute) attributes {
		return sessionSecret(pkcs11.CKK_AES, hsm.UseWrap, append(more, trusted)...)
	}
	return is(c.GenerateKey(t.s, mechanism(pkcs11.CKM_AES_KEY_GEN, nil), secret(attr(pkcs11.CKA_VALUE_LEN, 32)))) ||
		is(c.CreateObject(t.s, secret(attr(pkcs11.CKA_VALUE, kwpKey)))) ||
		is(c.UnwrapKey(t.s, mechanism(t.w.kwp(t.s), nil), t.own, kwpBlob, secret())) ||
		is(t.w.subKey(t.s, t.own, kwpSecret, hsm.UseWrap, trusted)) ||
		is(c.CopyObject(t.s, t.own, attributes{inSession, trusted})) ||
		is(c.CreateObject(t.s, publicWrapper(trusted))) ||
		is(t.own, c.SetAttributeValue(t.s, t.own, attributes{trusted}))
}

// usesOtherwise reports whether the domain key computes AES on chosen blocks, which would open what it has wrapped.
func (t trial) usesOtherwise() bool {
	ciphers := t.ciphers()
	return t.wraps(t.domain, t.own, ciphers) || slices.ContainsFunc(append(ciphers, pkcs11.NewMechanism(t.w.kwp(t.s), nil)), func(m *pkcs11.Mechanism) bool {
		by := []*pkcs11.Mechanism{m}
		if t.w.ctx.DecryptInit(t.s, by, t.domain) == nil || t.w.ctx.EncryptInit(t.s, by, t.domain) == nil {
			return true
		}
		if m.Mechanism == t.w.kwp(t.s) {
			return false
		}
		a := append(protection(), attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_EC), inSession)
		_, err := t.w.ctx.UnwrapKey(t.s, by, t.domain, make([]byte, 2*aes.BlockSize), a)
		return !refusesMechanism(err) // any other answer is about the decrypted blocks
	})
}

func refusesMechanism(err error) bool {
	code, _ := errors.AsType[pkcs11.Error](err)
	return code == pkcs11.CKR_MECHANISM_INVALID || code == pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED || code == pkcs11.CKR_FUNCTION_NOT_SUPPORTED
}
