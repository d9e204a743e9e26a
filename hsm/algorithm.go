package hsm

import (
	"crypto"
	"crypto/rsa"
)

// An Algorithm is the only way in which a key signs, on devices that fix that when the key is created. The zero value allows all.
type Algorithm struct {
	Fixed bool
	PSS   bool        // RSA-PSS, and not PKCS #1 v1.5
	Hash  crypto.Hash // zero: any
}

// Allows reports whether the key can sign with opts.
func (a Algorithm) Allows(opts crypto.SignerOpts) bool {
	_, pss := opts.(*rsa.PSSOptions)
	return !a.Fixed || pss == a.PSS && (a.Hash == 0 || a.Hash == opts.HashFunc())
}

// Of names the algorithm of a key of some type, such as "RSA-PSS with SHA-256".
func (a Algorithm) Of(keyType string) string {
	name := "RSA PKCS #1 v1.5"
	if keyType == "EC" {
		name = "ECDSA"
	} else if a.PSS {
		name = "RSA-PSS"
	}
	if a.Hash != 0 {
		name += " with " + a.Hash.String()
	}
	return name
}
