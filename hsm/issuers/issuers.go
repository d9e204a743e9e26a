// Package issuers tells the chain of a key from other certificates that have its ID. It is small, because the HSM worker contains it;
// package certs verifies chains.
package issuers

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A Chain has the certificates of a key and those of its CAs, in DER.
type Chain [][]byte

// ChainOf returns those of the certificates that are for a public key, and their issuers by name.
func ChainOf(public []byte, certificates [][]byte) Chain {
	var chain Chain
	bySubject := map[string][][]byte{}
	for _, der := range certificates {
		names, err := pubkey.CertificateNames(der)
		if err != nil {
			continue
		}

		key, err := pubkey.OfCertificate(der)
		if err == nil && bytes.Equal(key.DER(), public) {
			chain = append(chain, der)
		} else {
			bySubject[string(names.Subject)] = append(bySubject[string(names.Subject)], der)
		}
	}

	for i := 0; i < len(chain); i++ { // the chain grows during the loop
		names, err := pubkey.CertificateNames(chain[i])
		// A self-signed certificate ends the chain: another one with its name may belong to an earlier key.
		if err != nil || bytes.Equal(names.Subject, names.Issuer) {
			continue
		}

		chain = append(chain, bySubject[string(names.Issuer)]...)
		delete(bySubject, string(names.Issuer))
	}
	return chain
}

// WithID returns the certificates that have an ID, in DER.
func WithID(certificates []hsm.Certificate, id []byte) [][]byte {
	var ders [][]byte
	for _, c := range certificates {
		if bytes.Equal(c.ID, id) {
			ders = append(ders, c.DER)
		}
	}
	return ders
}

// CheckID refuses an ID for a key pair if a certificate outside the key's own chain has that ID. Programs would pair the
// wrong two, and make signatures that do not verify. public is nil for a key that is yet to be generated.
func CheckID(certificates []hsm.Certificate, public, id []byte) error {
	chain := ChainOf(public, WithID(certificates, id))
	i := slices.IndexFunc(certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.ID, id) && !chain.Has(c.DER) })
	if len(id) == 0 || i < 0 {
		return nil
	}

	return fmt.Errorf("the certificate %.80q has the ID %x, and programs would take it for the certificate of this key: "+
		"choose another ID, or first change the ID of that certificate with your own tools", certificates[i].Label, id)
}

// Has reports whether a certificate is in the chain.
func (c Chain) Has(der []byte) bool {
	return slices.ContainsFunc(c, func(member []byte) bool { return bytes.Equal(member, der) })
}
