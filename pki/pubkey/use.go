package pubkey

import (
	"bytes"
	"errors"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// A Use is the purpose that a certificate states for its key. The zero Use means any other purpose.
type Use struct {
	CA   bool // it certifies others (basicConstraints)
	OCSP bool // it signs OCSP responses (extendedKeyUsage)
}

// Object identifiers, as they are in certificates.
var (
	basicConstraints = []byte{0x55, 0x1d, 0x13}                               // 2.5.29.19
	extendedKeyUsage = []byte{0x55, 0x1d, 0x25}                               // 2.5.29.37
	ocspSigning      = []byte{0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x09} // 1.3.6.1.5.5.7.3.9
)

var errNoCertificate = errors.New("not a certificate in DER")

// UseOfCertificate reads what an X.509 certificate is for, also where crypto/x509 refuses it. Tokens have thousands of them, so it reads
// no more than that.
func UseOfCertificate(der []byte) (u Use, err error) {
	var whole, tbs, extensions cryptobyte.String
	in := cryptobyte.String(der)
	if !in.ReadASN1(&whole, asn1.SEQUENCE) || !whole.ReadASN1(&tbs, asn1.SEQUENCE) || !tbs.SkipOptionalASN1(asn1.Tag(0).Constructed().ContextSpecific()) {
		return u, errNoCertificate
	}

	for _, tag := range []asn1.Tag{asn1.INTEGER, asn1.SEQUENCE, asn1.SEQUENCE, asn1.SEQUENCE, asn1.SEQUENCE, asn1.SEQUENCE} { // serial number to public key
		if !tbs.SkipASN1(tag) {
			return u, errNoCertificate
		}
	}

	there := false
	if !tbs.SkipOptionalASN1(asn1.Tag(1).ContextSpecific()) || !tbs.SkipOptionalASN1(asn1.Tag(2).ContextSpecific()) ||
		!tbs.ReadOptionalASN1(&extensions, &there, asn1.Tag(3).Constructed().ContextSpecific()) || (there && !extensions.ReadASN1(&extensions, asn1.SEQUENCE)) {
		return u, errNoCertificate
	}

	for !extensions.Empty() {
		var extension, id, value, content cryptobyte.String
		if !extensions.ReadASN1(&extension, asn1.SEQUENCE) || !extension.ReadASN1(&id, asn1.OBJECT_IDENTIFIER) ||
			!extension.SkipOptionalASN1(asn1.BOOLEAN) || !extension.ReadASN1(&value, asn1.OCTET_STRING) {
			return u, errNoCertificate
		}
		if !bytes.Equal(id, basicConstraints) && !bytes.Equal(id, extendedKeyUsage) {
			continue
		}
		if !value.ReadASN1(&content, asn1.SEQUENCE) {
			return u, errNoCertificate
		}

		if bytes.Equal(id, basicConstraints) {
			var flag cryptobyte.String // some CAs write true as 1
			if !content.ReadOptionalASN1(&flag, nil, asn1.BOOLEAN) {
				return u, errNoCertificate
			}
			u.CA = len(flag) == 1 && flag[0] != 0
			continue
		}

		for !content.Empty() {
			var use cryptobyte.String
			if !content.ReadASN1(&use, asn1.OBJECT_IDENTIFIER) {
				return u, errNoCertificate
			}
			u.OCSP = u.OCSP || bytes.Equal(use, ocspSigning)
		}
	}

	return u, nil
}
