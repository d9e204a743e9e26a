// This file stores the companions of an imported key: its certificates and its public key object. Keys can share a certificate, so
// an import remembers which companions the token has, and stores none twice. The operation that stores certificates without a key
// is here too.

package worker

import (
	"bytes"
	"encoding/asn1"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// storeCompanions creates the certificates and the public key object of a key, unless they exist. It returns the new objects.
func (w *worker) storeCompanions(tr *transfer, k hsm.Incoming) (made []createdObject, err error) {
	for _, c := range k.Certificates {
		// A certificate with another ID than the key is a CA's. One copy is enough, under any ID or label.
		if !bytes.Equal(c.ID, k.ID) && tr.hasCompanion(newCompanionID(pkcs11.CKO_CERTIFICATE, nil, c.DER)) {
			continue
		}
		h, err := w.storeOne(tr, newCompanionID(pkcs11.CKO_CERTIFICATE, c.ID, c.DER), certificateAttributes(c))
		made = append(made, h...)
		if err != nil {
			return made, refusedCertificate(err, c)
		}
	}

	if k.Class == hsm.PrivateKey && k.PublicObject {
		a, err := w.publicObject(k.Key)
		if err != nil {
			return made, err
		}
		h, err := w.storeOne(tr, newCompanionID(pkcs11.CKO_PUBLIC_KEY, k.PublicStored.ID, k.Public), a)
		made = append(made, h...)
		if err != nil {
			return made, fmt.Errorf("its public key: %w", err)
		}
	}

	return made, nil
}

// refusedCertificate adds advice on the certificate's size to err, if the module has refused the template or a length in it.
func refusedCertificate(err error, c hsm.Certificate) error {
	if !refusesTemplate(err) && !returned(err, pkcs11.CKR_DATA_LEN_RANGE, pkcs11.CKR_DATA_INVALID, pkcs11.CKR_BUFFER_TOO_SMALL) {
		return err
	}
	e := failure("", err).(*hsm.Error)
	e.Advice = fmt.Sprintf("The HSM does not store its certificate, which has %d bytes. If that is too large, issue a smaller one, or use another HSM", len(c.DER))
	return e
}

// publicObject returns the template for the public key object of a private key, with the attributes that it has on the source token.
func (w *worker) publicObject(k hsm.Key) (attributes, error) {
	kt, numbers, err := publicAttributes(k.Public, k.Params)
	if err != nil {
		return nil, err
	}
	p := k.PublicStored
	a := append(attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), attr(pkcs11.CKA_KEY_TYPE, kt), attr(pkcs11.CKA_PRIVATE, false),
		attr(pkcs11.CKA_ID, p.ID), attr(pkcs11.CKA_LABEL, p.Label)}, numbers...)
	a = append(a, usageOf(pkcs11.CKO_PUBLIC_KEY, k.PublicUsage)...)
	if len(p.Subject) > 0 {
		a = append(a, attr(pkcs11.CKA_SUBJECT, p.Subject))
	}
	return append(append(a, dates(p.Start, p.End)...), rules(p.Rules)...), nil
}

func dates(start, end time.Time) attributes {
	var a attributes
	if !start.IsZero() {
		a = append(a, attr(pkcs11.CKA_START_DATE, []byte(start.Format("20060102"))))
	}
	if !end.IsZero() {
		a = append(a, attr(pkcs11.CKA_END_DATE, []byte(end.Format("20060102"))))
	}
	return a
}

// storeOne stores one companion on the token, unless an equal one exists.
func (w *worker) storeOne(tr *transfer, key companionID, a attributes) ([]createdObject, error) {
	if tr.hasCompanion(key) {
		return nil, nil
	}

	var made []createdObject
	err := w.withWriteLock(func() (err error) {
		made, err = w.putOnToken(tr.session, a)
		return err
	})
	if err != nil {
		return nil, err
	}
	if tr.storedCompanions != nil {
		tr.storedCompanions[key] = true
		tr.addedCompanions = append(tr.addedCompanions, key)
	}
	return made, nil
}

// putOnToken creates a token object. Where the module can (hsm.Quirks.Copies), it copies a session object to the token, which
// takes a single write. The caller holds worker.lock.
func (w *worker) putOnToken(s pkcs11.SessionHandle, a attributes) ([]createdObject, error) {
	ruled := slices.ContainsFunc(a, func(a *pkcs11.Attribute) bool {
		return a.Type == pkcs11.CKA_COPYABLE || a.Type == pkcs11.CKA_MODIFIABLE
	})
	if !w.profile.Copies || ruled { // an object with these attributes cannot be copied, and a copy cannot get them
		c := w.lib.createCall(s, with(a, attr(pkcs11.CKA_TOKEN, true)))
		o := object{class: c.class(), values: valuesOf(a)}
		c.identity = o.ownPairing().public
		if o.class == pkcs11.CKO_CERTIFICATE {
			return w.lib.storeCertificate(s, c)
		}
		return w.lib.create(s, c)
	}

	h, err := w.lib.CreateObject(s, append(a, attr(pkcs11.CKA_TOKEN, false)))
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(s, h)

	c := w.lib.copyCall(s, h, attributes{attr(pkcs11.CKA_TOKEN, true)})
	c.original = a
	return w.lib.create(s, c)
}

func certificateAttributes(c hsm.Certificate) attributes {
	a := attributes{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE), attr(pkcs11.CKA_CERTIFICATE_TYPE, pkcs11.CKC_X_509), attr(pkcs11.CKA_PRIVATE, false),
		attr(pkcs11.CKA_ID, c.ID), attr(pkcs11.CKA_LABEL, c.Label), attr(pkcs11.CKA_VALUE, c.DER),
	}
	if n, err := pubkey.CertificateNames(c.DER); err == nil { // modules require these in addition to the value
		a = append(a, attr(pkcs11.CKA_SUBJECT, n.Subject), attr(pkcs11.CKA_ISSUER, n.Issuer), attr(pkcs11.CKA_SERIAL_NUMBER, n.Serial))
	}
	return a
}

// isSequence reports whether der is one ASN.1 SEQUENCE. That is the only check of certificates, so that any form of them is accepted.
func isSequence(der []byte) bool {
	var any asn1.RawValue
	rest, err := asn1.Unmarshal(der, &any)
	return err == nil && len(rest) == 0 && any.Tag == asn1.TagSequence
}

// store stores certificates on a token, except those that it already has under the same ID.
func (w *worker) store(a hsm.StoreArgs) (hsm.Empty, error) {
	err := w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		t.cacheLock.Lock()
		defer t.cacheLock.Unlock()
		if err := w.refreshListing(t, s, scanNew); err != nil {
			return err
		}

		for _, c := range a.Certificates {
			if !isSequence(c.DER) {
				return &hsm.Error{Code: hsm.BadInput, Detail: "something that is no certificate"}
			}
			there := false
			for _, have := range t.cache.reply.Certificates {
				there = there || (bytes.Equal(have.DER, c.DER) && bytes.Equal(have.ID, c.ID))
			}
			if there {
				continue
			}
			if err := w.withWriteLock(func() error { _, err := w.putOnToken(s, certificateAttributes(c)); return err }); err != nil {
				return refusedCertificate(err, c)
			}
		}

		return nil
	})

	return hsm.Empty{}, failure("token "+a.Serial, err)
}
