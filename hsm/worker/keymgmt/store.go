// This file stores certificates and public key objects on a token.

package keymgmt

import (
	"bytes"
	"encoding/asn1"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// RefusedCertificate adds advice on the certificate's size to err, if the module has refused the template or a length in it.
func RefusedCertificate(err error, c hsm.Certificate) error {
	if !p11.RefusesTemplate(err) && !p11.Returned(err, pkcs11.CKR_DATA_LEN_RANGE, pkcs11.CKR_DATA_INVALID, pkcs11.CKR_BUFFER_TOO_SMALL) {
		return err
	}
	e := p11.Failure("", err).(*hsm.Error)
	e.Advice = fmt.Sprintf("The HSM does not store its certificate, which has %d bytes. If that is too large, issue a smaller one, or use another HSM", len(c.DER))
	return e
}

// PublicObject returns the template for the public key object of a private key, with the attributes that it has on the source token.
func PublicObject(w *tokens.Worker, k hsm.Key) (p11.Attributes, error) {
	kt, numbers, err := p11.PublicAttributes(k.Public, k.Params)
	if err != nil {
		return nil, err
	}
	p := k.PublicStored
	a := append(p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), p11.Attr(pkcs11.CKA_KEY_TYPE, kt), p11.Attr(pkcs11.CKA_PRIVATE, false),
		p11.Attr(pkcs11.CKA_ID, p.ID), p11.Attr(pkcs11.CKA_LABEL, p.Label)}, numbers...)
	a = append(a, p11.UsageOf(pkcs11.CKO_PUBLIC_KEY, k.PublicUsage)...)
	if len(p.Subject) > 0 {
		a = append(a, p11.Attr(pkcs11.CKA_SUBJECT, p.Subject))
	}
	return append(append(a, p11.AttributesOfDates(p.Start, p.End)...), p11.AttributesOfRules(p.Rules)...), nil
}

// PutOnToken creates a token object. Where the module can (hsm.Quirks.Copies), it copies a session object to the token, which
// takes a single write. The caller holds Worker.Lock.
func PutOnToken(w *tokens.Worker, s pkcs11.SessionHandle, a p11.Attributes) ([]p11.CreatedObject, error) {
	ruled := slices.ContainsFunc(a, func(a *pkcs11.Attribute) bool {
		return a.Type == pkcs11.CKA_COPYABLE || a.Type == pkcs11.CKA_MODIFIABLE
	})
	if !w.Profile.Copies || ruled { // an object with these attributes cannot be copied, and a copy cannot get them
		c := w.Lib.CreateCall(s, p11.With(a, p11.Attr(pkcs11.CKA_TOKEN, true)))
		o := p11.Object{Class: c.Class(), Values: p11.ValuesOf(a)}
		c.Identity = o.OwnPairing().Public
		if o.Class == pkcs11.CKO_CERTIFICATE {
			return w.Lib.StoreCertificate(s, c)
		}
		return w.Lib.Create(s, c)
	}

	h, err := w.Lib.CreateObject(s, append(a, p11.Attr(pkcs11.CKA_TOKEN, false)))
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(s, h)

	c := w.Lib.CopyCall(s, h, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true)})
	c.Original = a
	return w.Lib.Create(s, c)
}

// isSequence reports whether der is one ASN.1 SEQUENCE. That is the only check of certificates, so that any form of them is accepted.
func isSequence(der []byte) bool {
	var any asn1.RawValue
	rest, err := asn1.Unmarshal(der, &any)
	return err == nil && len(rest) == 0 && any.Tag == asn1.TagSequence
}

// Store stores certificates on a token, except those that it already has under the same ID.
func Store(w *tokens.Worker, a hsm.StoreArgs) (hsm.Empty, error) {
	err := w.WithSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		t.CacheLock.Lock()
		defer t.CacheLock.Unlock()
		if err := w.RefreshListing(t, s, tokens.ScanNew); err != nil {
			return err
		}

		for _, c := range a.Certificates {
			if !isSequence(c.DER) {
				return &hsm.Error{Code: hsm.BadInput, Detail: "something that is no certificate"}
			}
			there := false
			for _, have := range t.Cache.Reply.Certificates {
				there = there || (bytes.Equal(have.DER, c.DER) && bytes.Equal(have.ID, c.ID))
			}
			if there {
				continue
			}
			if err := w.WithWriteLock(func() error { _, err := PutOnToken(w, s, p11.CertificateAttributes(c)); return err }); err != nil {
				return RefusedCertificate(err, c)
			}
		}

		return nil
	})

	return hsm.Empty{}, p11.Failure("token "+a.Serial, err)
}
