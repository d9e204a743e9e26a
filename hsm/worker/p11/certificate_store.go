// This file decides where a certificate is stored: on the token, or in a file (certificate_files.go) if the token takes no
// certificates at all. A small test certificate tells such a token from one that refuses only this certificate.

package p11

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// StoreCertificate creates a certificate on the token, or in a file if the token stores none at all. One that is refused for a
// reason of its own, such as its size, remains an error: applications of that token rely on finding certificates. The caller holds
// Worker.Lock.
func (l *Library) StoreCertificate(s pkcs11.SessionHandle, c Creation) ([]CreatedObject, error) {
	made, err := l.createCertificate(s, c)
	if !RefusesPermanently(err) || !l.MayUseCertificateFiles() || !RefusesPermanently(l.TryCertificate(s)) {
		return made, err
	}

	token := l.tokenOf(s)
	c.do = func(_, template Attributes) (_, _ pkcs11.ObjectHandle, _ error) {
		return singleObject(l.Direct.files.create(token, template))
	}
	return l.Create(s, c)
}

// MayUseCertificateFiles reports whether certificates may go to files. They may not for the devices on which Keyferry creates no
// test objects: their profiles say what they store.
func (l *Library) MayUseCertificateFiles() bool {
	return l.Direct.files.dir != "" && !l.Profile.NoOwnKeys
}

func (l *Library) tokenOf(s pkcs11.SessionHandle) string { return l.SerialOf(l.SlotOf(s)) }

// RefusesPermanently reports whether an error means that the module does not do this at all, and not that it is busy, full or broken.
func RefusesPermanently(err error) bool {
	return RefusesTemplate(err) || Returned(err, permanentErrors...) || errors.Is(err, hsm.Unsupported)
}

// TryCertificate stores a small temporary certificate on the token, and removes it. The caller holds Worker.Lock.
func (l *Library) TryCertificate(s pkcs11.SessionHandle) error {
	der, err := TestCertificate(nil, 0)
	if err != nil {
		return err
	}

	made, err := l.Create(s, l.certificateCall(s, CertificateAttributes(hsm.Certificate{Label: hsm.Temporary, DER: der})))
	if err != nil {
		return err
	}
	l.RemoveAll(s, made) // an object that cannot be removed is reported when the session ends
	return nil
}

// certificateCall returns the call that creates a certificate as a token object.
func (l *Library) certificateCall(s pkcs11.SessionHandle, template Attributes) Creation {
	c := l.CreateCall(s, With(template, Attr(pkcs11.CKA_TOKEN, true)))
	c.Identity = Object{Class: pkcs11.CKO_CERTIFICATE, Values: ValuesOf(template)}.OwnPairing().Public
	return c
}

// MoveCertificates moves the certificates in files to a token that has begun to store them. It returns the error of the first one
// that stays. The caller holds Worker.Lock.
func (l *Library) MoveCertificates(s pkcs11.SessionHandle) (err error) {
	for _, h := range l.Direct.files.search(l.tokenOf(s), nil) {
		err = cmp.Or(err, l.moveCertificate(s, h))
	}
	return err
}

func (l *Library) moveCertificate(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	template := l.Direct.files.template(h)
	der := ValueIn(template, pkcs11.CKA_VALUE)
	if len(der) == 0 || IsTemporaryID(ValueIn(template, pkcs11.CKA_ID)) {
		return nil
	}

	// It may be there already, from a move that was interrupted, or from another node with the same token.
	namesakes, err := l.Search(s, Only(template, pkcs11.CKA_CLASS, pkcs11.CKA_ID))
	if err != nil {
		return err
	}
	there := slices.ContainsFunc(namesakes, func(other pkcs11.ObjectHandle) bool {
		names, _ := l.NamesOf(s, other) // check the class first: CKA_VALUE is never read from a key
		if InFile(other) || (CreatedObject{Names: names}).Class() != pkcs11.CKO_CERTIFICATE {
			return false
		}
		values, _ := l.Direct.Attributes(s, other, []uint{pkcs11.CKA_VALUE})
		return bytes.Equal(values[pkcs11.CKA_VALUE], der)
	})

	if !there {
		if _, err := l.Create(s, l.certificateCall(s, template)); err != nil {
			return err
		}
	}
	return l.Direct.files.destroy(h)
}

// TestCertificate returns an expired certificate of about size bytes. It certifies the public key spki if Go knows its type, and
// otherwise a random one.
func TestCertificate(spki []byte, size int) ([]byte, error) {
	issuer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}

	public, err := x509.ParsePKIXPublicKey(spki)
	if err != nil {
		public = issuer.Public()
	}

	c := &x509.Certificate{Subject: pkix.Name{CommonName: hsm.Temporary}}
	der, err := x509.CreateCertificate(rand.Reader, c, c, public, issuer)
	if err != nil || len(der) >= size {
		return der, err
	}

	// Padding, under the OID arc for examples.
	c.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 999}, Value: make([]byte, size-len(der))}}
	return x509.CreateCertificate(rand.Reader, c, c, public, issuer)
}
