// This file copies keys by CKM_RSA_AES_KEY_WRAP, for tokens that cannot wrap or unwrap a package key (see ../doc.go) on its own. The
// mechanism works "in one step": its output is a new AES key under RSA-OAEP (the head), followed by the key wrapped under that AES
// key. Exports with it use hsm.SchemeWhole, in which each key has its own package key. Imports can also use it for hsm.SchemeRSA,
// by joining both parts. Some of these tokens have no session objects either, so their temporary objects are stored on the token.

package transfer

import (
	"cmp"
	"crypto/rsa"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// CreateTemporary calls create for a session object, and if that fails, for a token object. The template must have p11.TemporaryLabel.
// The caller holds Worker.Lock for writing.
func CreateTemporary(create func(token bool) error) error {
	err := create(false)
	if err == nil || p11.IsTransient(err) {
		return err
	}
	if second := create(true); second == nil || p11.RefusesTemplate(err) {
		return second
	}
	return err
}

// receiverKey creates a temporary object that may wrap, from the RSA public key of a receiver. The caller holds Worker.Lock for
// writing.
func receiverKey(w *tokens.Worker, s pkcs11.SessionHandle, transport []byte) (h pkcs11.ObjectHandle, err error) {
	kt, numbers, err := p11.PublicAttributes(transport, nil)
	if err == nil && kt != pkcs11.CKK_RSA {
		err = &hsm.Error{Code: hsm.BadInput, Detail: "the receiver's transport key is no RSA key"}
	}
	if err != nil {
		return 0, err
	}

	usage := p11.UsageOf(pkcs11.CKO_PUBLIC_KEY, hsm.UseWrap)
	if w.Profile.Terse {
		numbers = p11.Attributes{p11.Attr(pkcs11.CKA_VALUE, numbers[0].Value)}
	}

	err = CreateTemporary(func(token bool) (err error) {
		a := p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), p11.Attr(pkcs11.CKA_KEY_TYPE, kt), p11.Attr(pkcs11.CKA_TOKEN, token),
			p11.TemporaryLabel}
		h, err = w.Lib.CreateObject(s, slices.Concat(a, numbers, usage))
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("the receiver's transport key: %w", err)
	}
	return h, nil
}

// algorithmAttributes returns the size or curve of a key, which some tokens need in the template of C_UnwrapKey, although the
// wrapped key has it.
func algorithmAttributes(k hsm.Incoming) (p11.Attributes, error) {
	if k.Class == hsm.SecretKey {
		return p11.Attributes{p11.Attr(pkcs11.CKA_VALUE_LEN, cmp.Or(k.Bits/8, len(k.Blob)-8))}, nil
	}
	_, numbers, err := p11.PublicAttributes(k.Public, k.Params)
	if err != nil {
		return nil, err
	}
	if k.Type == "RSA" {
		return p11.Attributes{p11.Attr(pkcs11.CKA_MODULUS_BITS, 8*len(numbers[0].Value))}, nil
	}
	return numbers[:1], nil // CKA_EC_PARAMS
}

// openRSAPackageKey unwraps a package key that was wrapped by RSA-OAEP. If the token cannot do that, it sets tr.inOneStep, so that
// each key is unwrapped together with the package key. The caller holds Worker.Lock for writing.
func openRSAPackageKey(w *tokens.Worker, tr *Transfer, transport pkcs11.ObjectHandle, packageKey []byte) error {
	dropPackageKey(w, tr) // with hsm.SchemeWhole, that of the previous key
	tr.transport = transport
	tr.wrappedPackageKey = packageKey
	tr.allowReopening(func() error { return openRSAPackageKey(w, tr, transport, packageKey) })
	if tr.InOneStep {
		return nil
	}
	err := unwrapPackageKey(w, tr, p11.OAEP(), transport, packageKey)
	if err != nil && mayUseOneStep(w, tr) {
		tr.InOneStep = true
		err = nil
	}
	return err
}

// mayUseOneStep reports whether an import can still switch to CKM_RSA_AES_KEY_WRAP.
func mayUseOneStep(w *tokens.Worker, tr *Transfer) bool {
	return tr.wrappedPackageKey != nil && !tr.InOneStep && !tr.InTwoSteps && w.HasRSAAESWrap(tr.Session)
}

// OpenOwnPackageKey unwraps the package key that comes with a single key in hsm.SchemeWhole. It does nothing in other schemes.
func OpenOwnPackageKey(w *tokens.Worker, tr *Transfer, k hsm.Incoming) error {
	if tr.scheme != hsm.SchemeWhole {
		return nil
	}
	if n := len(k.Head); n == 0 || n > hsm.MaxPackageKey {
		return &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("package key of %d bytes", n)}
	}
	return w.WithWriteLock(func() error { return openRSAPackageKey(w, tr, tr.transport, k.Head) })
}

// unwrapArguments returns the mechanism, the unwrapping key and the wrapped key for C_UnwrapKey. The unwrapping key is the domain
// key, the package key for the key's class, or in one step the transport key.
func unwrapArguments(w *tokens.Worker, tr *Transfer, k hsm.Incoming) (by []*pkcs11.Mechanism, key pkcs11.ObjectHandle, blob []byte) {
	switch {
	case k.Domain != "":
		return p11.Mechanism(w.KWP(tr.Session), nil), tr.domainKey, k.Blob
	case tr.InOneStep:
		return p11.Mechanism(p11.MechRSAAESWrap, p11.RSAAESWrapParameter()), tr.transport, slices.Concat(tr.wrappedPackageKey, k.Blob)
	case k.Class == hsm.PrivateKey:
		return p11.Mechanism(w.KWP(tr.Session), nil), tr.packageKey, k.Blob
	}
	return p11.Mechanism(w.KWP(tr.Session), nil), tr.packageKeyForSecrets, k.Blob
}

// wrapRSAAES wraps a key by CKM_RSA_AES_KEY_WRAP, and splits the result into the wrapped AES key and the key under that. transport
// is the SubjectPublicKeyInfo of receiver. The caller holds Worker.Lock.
func wrapRSAAES(w *tokens.Worker, s pkcs11.SessionHandle, receiver pkcs11.ObjectHandle, transport []byte,
	key pkcs11.ObjectHandle) (head, blob []byte, err error) {
	size, err := rsaSize(transport)
	if err != nil {
		return nil, nil, err
	}
	whole, err := w.Direct.WrapKey(s, p11.MechRSAAESWrap, receiver, key, hsm.MaxPackageKey+hsm.MaxWrapped)
	if err == nil && len(whole) < size+16 {
		err = &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("CKM_RSA_AES_KEY_WRAP gave %d bytes", len(whole))}
	}
	if err != nil {
		return nil, nil, err
	}
	return whole[:size], whole[size:], nil
}

func rsaSize(spki []byte) (int, error) {
	key, err := x509.ParsePKIXPublicKey(spki)
	if err != nil {
		return 0, err
	}
	public, ok := key.(*rsa.PublicKey)
	if !ok {
		return 0, fmt.Errorf("the transport key is listed as %T", key)
	}
	return public.Size(), nil
}
