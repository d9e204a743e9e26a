package keyfile

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

const maxCertificates = 1000

// isCertificate distinguishes a certificate from a request and a revocation list.
func isCertificate(v value) bool {
	tbs := v.items().at(0).items()
	if tbs.begin(tag0) {
		tbs = tbs[1:]
	}
	return tbs.begin(tagInteger, tagSequence, tagSequence, tagSequence, tagSequence, tagSequence)
}

func (f *file) addCertificate(v value) error {
	switch {
	case !isCertificate(v):
		return damagedError("a certificate")
	case slices.ContainsFunc(f.certs, func(der []byte) bool { return bytes.Equal(der, v.raw) }):
		return nil
	case len(f.certs) == maxCertificates:
		return fmt.Errorf("the file contains more than %d certificates: export the key with its own chain only", maxCertificates)
	}
	f.certs = append(f.certs, bytes.Clone(v.raw))
	return nil
}

// addPKCS7 takes the certificates of a SignedData.
func (f *file) addPKCS7(signed items) error {
	f.actualType = "a PKCS #7 file"
	if list := signed.at(3); list.tag == tag0 {
		for _, c := range list.items() {
			if err := f.addCertificate(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// sort classifies the certificates of a file by their relation to the key.
func (k *Key) sort(all [][]byte) {
	own := k.Public.DER()
	for _, der := range all {
		c, err := certs.Parse(der)
		if err != nil {
			k.Unreadable++
		} else if public, err := pubkey.OfCertificate(der); err == nil && bytes.Equal(public.DER(), own) {
			k.Own = append(k.Own, c)
		} else {
			k.Others = append(k.Others, c)
		}
	}

	slices.SortStableFunc(k.Own, func(a, b *certs.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	const longest = 32
	chain := slices.Clone(k.Own)
	for i := 0; i < min(len(chain), longest); i++ {
		k.Others = slices.DeleteFunc(k.Others, func(c *certs.Certificate) bool {
			issuer := c.Subject.Equal(chain[i].Issuer)
			if issuer {
				chain = append(chain, c)
			}
			return issuer
		})
	}

	k.Issuers = chain[len(k.Own):]
}
