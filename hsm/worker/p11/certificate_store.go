// This file decides where a certificate is stored: on the token, or in a file (certificate_files.go) if the token takes no
// certificates at all. A small test certificate tells such a token from one that refuses only this certificate.

package worker

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// storeCertificate creates a certificate on the token, or in a file if the token stores none at all. One that is refused for a
// reason of its own, such as its size, remains an error: applications of that token rely on finding certificates. The caller holds
// worker.lock.
func (l *library) storeCertificate(s pkcs11.SessionHandle, c creation) ([]createdObject, error) {
	made, err := l.createCertificate(s, c)
	if !refusesPermanently(err) || !l.mayUseCertificateFiles() || !refusesPermanently(l.tryCertificate(s)) {
		return made, err
	}

	token := l.tokenOf(s)
	c.do = func(_, template attributes) (_, _ pkcs11.ObjectHandle, _ error) {
		return singleObject(l.direct.files.create(token, template))
	}
	return l.create(s, c)
}

// mayUseCertificateFiles reports whether certificates may go to files. They may not for the devices on which Keyferry creates no
// test objects: their profiles say what they store.
func (l *library) mayUseCertificateFiles() bool {
	return l.direct.files.dir != "" && !l.profile.NoOwnKeys
}

func (l *library) tokenOf(s pkcs11.SessionHandle) string { return l.serialOf(l.slotOf(s)) }

// refusesPermanently reports whether an error means that the module does not do this at all, and not that it is busy, full or broken.
func refusesPermanently(err error) bool {
	return refusesTemplate(err) || returned(err, permanentErrors...) || errors.Is(err, hsm.Unsupported)
}

// tryCertificate stores a small temporary certificate on the token, and removes it. The caller holds worker.lock.
func (l *library) tryCertificate(s pkcs11.SessionHandle) error {
	der, err := testCertificate(nil, 0)
	if err != nil {
		return err
	}

	made, err := l.create(s, l.certificateCall(s, certificateAttributes(hsm.Certificate{Label: hsm.Temporary, DER: der})))
	if err != nil {
		return err
	}
	l.removeAll(s, made) // an object that cannot be removed is reported when the session ends
	return nil
}

// certificateCall returns the call that creates a certificate as a token object.
func (l *library) certificateCall(s pkcs11.SessionHandle, template attributes) creation {
	c := l.createCall(s, with(template, attr(pkcs11.CKA_TOKEN, true)))
	c.identity = object{class: pkcs11.CKO_CERTIFICATE, values: valuesOf(template)}.ownPairing().public
	return c
}

// moveCertificates moves the certificates in files to a token that has begun to store them. It returns the error of the first one
// that stays. The caller holds worker.lock.
func (l *library) moveCertificates(s pkcs11.SessionHandle) (err error) {
	for _, h := range l.direct.files.search(l.tokenOf(s), nil) {
		err = cmp.Or(err, l.moveCertificate(s, h))
	}
	return err
}

func (l *library) moveCertificate(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	template := l.direct.files.template(h)
	der := valueIn(template, pkcs11.CKA_VALUE)
	if len(der) == 0 || isTemporaryID(valueIn(template, pkcs11.CKA_ID)) {
		return nil
	}

	// It may be there already, from a move that was interrupted, or from another node with the same token.
	namesakes, err := l.search(s, only(template, pkcs11.CKA_CLASS, pkcs11.CKA_ID))
	if err != nil {
		return err
	}
	there := slices.ContainsFunc(namesakes, func(other pkcs11.ObjectHandle) bool {
		names, _ := l.namesOf(s, other) // check the class first: CKA_VALUE is never read from a key
		if inFile(other) || (createdObject{names: names}).class() != pkcs11.CKO_CERTIFICATE {
			return false
		}
		values, _ := l.direct.attributes(s, other, []uint{pkcs11.CKA_VALUE})
		return bytes.Equal(values[pkcs11.CKA_VALUE], der)
	})

	if !there {
		if _, err := l.create(s, l.certificateCall(s, template)); err != nil {
			return err
		}
	}
	return l.direct.files.destroy(h)
}
