package deviations

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// A key is what a user has asked for, and so what each copy must be.
type key struct {
	hsm.KeySpec
	public      crypto.PublicKey
	certificate []byte // nil if its device stores none
}

func specs(owner string) []hsm.KeySpec {
	return []hsm.KeySpec{
		{Type: "EC", Curve: "P-256", ID: []byte("ec/" + owner), Label: "EC key of " + owner, Usage: hsm.UseSign, Extractable: true},
		{Type: "RSA", Bits: 2048, ID: []byte("rsa/" + owner), Label: "RSA key of " + owner, Usage: hsm.UseSign | hsm.UseDecrypt | hsm.UseUnwrap, Extractable: true},
	}
}

// objects returns the attributes that the key's objects must have. Usages count if they change what such a key can do.
func (k key) objects() objects {
	named := func(class uint) hsmtest.Object {
		return hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(class), pkcs11.CKA_ID: string(k.ID), pkcs11.CKA_LABEL: k.Label}
	}

	private := named(pkcs11.CKO_PRIVATE_KEY).With(pkcs11.CKA_PRIVATE, true, pkcs11.CKA_SENSITIVE, true, pkcs11.CKA_EXTRACTABLE, k.Extractable,
		pkcs11.CKA_SIGN, true)
	public := named(pkcs11.CKO_PUBLIC_KEY)
	switch p := k.public.(type) {
	case *rsa.PublicKey:
		private[pkcs11.CKA_DECRYPT] = hsmtest.Flag(true)
		public[pkcs11.CKA_MODULUS] = string(p.N.Bytes())
	case *ecdsa.PublicKey:
		private[pkcs11.CKA_DERIVE] = hsmtest.Flag(false)
		public[pkcs11.CKA_EC_POINT] = string(must(asn1.Marshal(must(p.Bytes()))))
	}

	if k.certificate == nil {
		return objects{private, public}
	}
	return objects{private, public, named(pkcs11.CKO_CERTIFICATE).With(pkcs11.CKA_VALUE, string(k.certificate))}
}

// create generates a key, and stores a certificate for it if the device takes one.
func (d *device) create(spec hsm.KeySpec) (k key, err error) {
	created, err := d.Generate(d.t.Context(), spec)
	if err != nil {
		return k, err
	}

	k.KeySpec = spec
	if k.public, err = created.PublicKey(); err != nil {
		return k, err
	}

	c := &x509.Certificate{Subject: pkix.Name{CommonName: spec.Label}}
	issuer := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der := must(x509.CreateCertificate(rand.Reader, c, c, k.public, issuer))
	if d.StoreCertificates(d.t.Context(), []hsm.Certificate{{ID: spec.ID, Label: spec.Label, DER: der}}) == nil {
		k.certificate = der
	}
	return k, nil
}

// find lists the token, and looks for a key by its names.
func (d *device) find(k key) (hsm.Key, hsm.Objects, error) {
	all, err := d.Objects(d.t.Context(), 0, false)
	i := slices.IndexFunc(all.Keys, func(l hsm.Key) bool {
		return l.Class == hsm.PrivateKey && bytes.Equal(l.ID, k.ID) && l.Label == k.Label
	})
	if i < 0 {
		return hsm.Key{}, all, errors.Join(err, fmt.Errorf("%s is not listed", k.Label))
	}
	return all.Keys[i], all, nil
}

// sign finds a key and has it sign a request, whose signature is verified with the original's public key.
func (d *device) sign(k key) error {
	listed, _, err := d.find(k)
	if err != nil {
		return err
	}

	signer, err := d.Signer(listed)
	if err != nil {
		return err
	}

	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, signer)
	if err != nil {
		return fmt.Errorf("signing: %w", err)
	}

	request := must(x509.ParseCertificateRequest(der))
	request.PublicKey = k.public
	return request.CheckSignature()
}

// destroy removes a key. The next audit finds what is left of it.
func (d *device) destroy(k key) error {
	listed, _, err := d.find(k)
	if err != nil {
		return err
	}
	changed, err := d.DestroyKeys(d.t.Context(), []hsm.Key{listed})
	if err == nil && changed[0].Err != nil {
		err = changed[0].Err
	}
	if err != nil {
		return fmt.Errorf("destroying: %w", err)
	}
	d.expected = slices.DeleteFunc(d.expected, k.owns)
	return nil
}

func (k key) owns(o hsmtest.Object) bool {
	return o[pkcs11.CKA_ID] == string(k.ID) && o[pkcs11.CKA_LABEL] == k.Label
}
