package keymgmt

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// unneededIssuers returns the certificates of a removed key's CAs that are stored under its ID. If anything else on the token may depend on
// one that the token has only there, all such certificates stay. own are the key's companions.
func unneededIssuers(view p11.ObjectMap, k hsm.Key, own []pkcs11.ObjectHandle) []pkcs11.ObjectHandle {
	chain := chainCertificatesIn(view, k, own, hsm.Incoming{})
	var spare, only []pkcs11.ObjectHandle
	for _, issuer := range chain {
		if len(otherCopies(view, chain, view[issuer].Values[pkcs11.CKA_VALUE])) > 0 {
			spare = append(spare, issuer)
		} else {
			only = append(only, issuer)
		}
	}

	for _, issuer := range only {
		for h, o := range view {
			staying := !slices.Contains(chain, h) && !slices.Contains(own, h)
			if staying && mayDependOn(o, view[issuer]) {
				return spare
			}
		}
	}
	return chain
}

// withoutStoredIssuers returns the certificates of like, except those of CAs that the token already has under their own IDs. A second copy
// under the key's ID, which is in moving, would otherwise get the names of the first.
func withoutStoredIssuers(view p11.ObjectMap, moving []pkcs11.ObjectHandle, like hsm.Incoming) []hsm.Certificate {
	return slices.DeleteFunc(slices.Clone(like.Certificates), func(c hsm.Certificate) bool {
		hasID := func(o p11.Object) bool { return bytes.Equal(o.Values[pkcs11.CKA_ID], c.ID) }
		return !bytes.Equal(c.ID, like.ID) && slices.ContainsFunc(otherCopies(view, moving, c.DER), hasID)
	})
}

// otherCopies returns the objects with a certificate, apart from some.
func otherCopies(view p11.ObjectMap, except []pkcs11.ObjectHandle, der []byte) (copies []p11.Object) {
	for h, o := range view {
		if o.IsCertificateIn([][]byte{der}) && !slices.Contains(except, h) {
			copies = append(copies, o)
		}
	}
	return copies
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
