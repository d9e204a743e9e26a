package keymgmt

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// unneededIssuers returns the certificates of a removed key's CAs that are stored under its ID. It returns none if anything else on the
// token may depend on one of them: a token has each issuer once, under whichever ID it came with. own are the key's companions.
func unneededIssuers(view p11.ObjectMap, k hsm.Key, own []pkcs11.ObjectHandle) []pkcs11.ObjectHandle {
	chain := chainCertificatesIn(view, k, own, hsm.Incoming{})
	for _, issuer := range chain {
		for h, o := range view {
			staying := !slices.Contains(chain, h) && !slices.Contains(own, h)
			if staying && mayDependOn(o, view[issuer]) {
				return nil
			}
		}
	}
	return chain
}

// mayDependOn reports whether an object is the key of a CA's certificate, or a certificate that names this CA.
func mayDependOn(o, ca p11.Object) bool {
	if o.Class != pkcs11.CKO_CERTIFICATE {
		return len(o.Public) > 0 && bytes.Equal(o.Public, ca.Public)
	}

	names, err := pubkey.CertificateNames(o.Values[pkcs11.CKA_VALUE])
	if err != nil {
		return true
	}
	ofCA, err := pubkey.CertificateNames(ca.Values[pkcs11.CKA_VALUE])
	return err != nil || bytes.Equal(names.Issuer, ofCA.Subject)
}
