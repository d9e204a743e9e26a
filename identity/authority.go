package identity

import (
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"strings"
	"time"
)

// A browser that trusts the owner certificate believes the owner key about any site. The authority for browsers is a trust anchor with the
// same name and public key, which holds only for TLS servers on certain hosts. Nobody checks the signature of a trust anchor, so it has
// none (RFC 9925), and can be made without the owner key.

var (
	oidUnsigned         = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 6, 36}
	oidServerAuth       = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 1}
	oidSubjectKeyID     = asn1.ObjectIdentifier{2, 5, 29, 14}
	oidKeyUsage         = asn1.ObjectIdentifier{2, 5, 29, 15}
	oidBasicConstraints = asn1.ObjectIdentifier{2, 5, 29, 19}
	oidNameConstraints  = asn1.ObjectIdentifier{2, 5, 29, 30}
	oidExtKeyUsage      = asn1.ObjectIdentifier{2, 5, 29, 37}
)

// The structures of RFC 5280, sections 4.1 and 4.2.1. crypto/x509 cannot create a certificate without a signature.
type (
	unsignedCertificate struct {
		Content   certificateContent
		Algorithm pkix.AlgorithmIdentifier
		Signature asn1.BitString
	}

	certificateContent struct {
		Version    int `asn1:"explicit,tag:0"`
		Serial     *big.Int
		Algorithm  pkix.AlgorithmIdentifier
		Issuer     asn1.RawValue
		Validity   struct{ NotBefore, NotAfter time.Time }
		Subject    asn1.RawValue
		Key        asn1.RawValue
		Extensions []pkix.Extension `asn1:"explicit,tag:3"`
	}

	basicConstraints struct {
		IsCA       bool
		PathLength int
	}

	nameConstraints struct {
		Permitted []subtree `asn1:"tag:0"`
		Excluded  []subtree `asn1:"tag:1,optional"`
	}

	subtree struct{ Base asn1.RawValue }
)

// The tags of the kinds of names in a subtree.
const (
	mailName = 1
	dnsName  = 2
	ipName   = 7
)

// Authority returns the certificate that browsers import in place of the owner's. The same owner and hosts give the same bytes.
func Authority(poc *x509.Certificate, hosts []string) (*x509.Certificate, error) {
	constraints, err := constraintsFor(hosts)
	if err != nil {
		return nil, err
	}

	extensions, err := authorityExtensions(poc, constraints)
	if err != nil {
		return nil, fmt.Errorf("encoding the extensions of the authority: %w", err)
	}

	unsigned := pkix.AlgorithmIdentifier{Algorithm: oidUnsigned}
	content := certificateContent{
		Version:    2, // v3
		Serial:     authoritySerial(poc, extensions),
		Algorithm:  unsigned,
		Issuer:     asn1.RawValue{FullBytes: poc.RawSubject},
		Subject:    asn1.RawValue{FullBytes: poc.RawSubject},
		Key:        asn1.RawValue{FullBytes: poc.RawSubjectPublicKeyInfo},
		Extensions: extensions,
	}
	content.Validity.NotBefore = poc.NotBefore
	content.Validity.NotAfter = poc.NotAfter

	der, err := asn1.Marshal(unsignedCertificate{Content: content, Algorithm: unsigned})
	if err != nil {
		return nil, fmt.Errorf("encoding the authority: %w", err)
	}
	return x509.ParseCertificate(der)
}

func authorityExtensions(poc *x509.Certificate, constraints nameConstraints) (extensions []pkix.Extension, err error) {
	keyCertSign := asn1.BitString{Bytes: []byte{0x04}, BitLength: 6}
	for _, e := range []struct {
		id       asn1.ObjectIdentifier
		critical bool
		value    any
	}{
		{oidBasicConstraints, true, basicConstraints{IsCA: true, PathLength: 1}},
		{oidKeyUsage, true, keyCertSign},
		{oidExtKeyUsage, false, []asn1.ObjectIdentifier{oidServerAuth}},
		{oidSubjectKeyID, false, poc.SubjectKeyId},
		{oidNameConstraints, true, constraints},
	} {
		value, err := asn1.Marshal(e.value)
		if err != nil {
			return nil, err
		}
		extensions = append(extensions, pkix.Extension{Id: e.id, Critical: e.critical, Value: value})
	}
	return extensions, nil
}

// authoritySerial differs with the content, because browsers refuse a second certificate with the same issuer and serial number.
func authoritySerial(poc *x509.Certificate, extensions []pkix.Extension) *big.Int {
	digest := sha256.New()
	digest.Write(poc.Raw)
	for _, e := range extensions {
		digest.Write(e.Value)
	}
	return new(big.Int).SetBytes(digest.Sum(nil)[:16])
}

// constraintsFor permits the hosts. A constraint applies only to its own kind of name, so each kind needs one.
func constraintsFor(hosts []string) (nameConstraints, error) {
	var names []string
	var addresses []subtree
	for _, host := range slices.Compact(slices.Sorted(slices.Values(hosts))) {
		if ip := net.ParseIP(host); ip != nil {
			only := singleIPNet(ip)
			addresses = append(addresses, subtreeOf(ipName, string(only.IP)+string(only.Mask)))
		} else {
			names = append(names, strings.ToLower(host))
		}
	}
	if len(names) == 0 || len(addresses) == 0 {
		return nameConstraints{}, errors.New("an authority needs a host name and an address, or it would be valid for all of the other kind")
	}

	c := nameConstraints{Permitted: append(addresses, subtreeOf(mailName, "invalid"))}
	for _, name := range names {
		c.Permitted = append(c.Permitted, subtreeOf(dnsName, name))

		// A permitted name includes all names below it. They can be excluded, unless one of them is a host too.
		below := slices.IndexFunc(names, func(other string) bool { return strings.HasSuffix(other, "."+name) })
		switch {
		case below < 0:
			c.Excluded = append(c.Excluded, subtreeOf(dnsName, "."+name))
		case !strings.Contains(name, ".") && name != "localhost":
			return nameConstraints{}, fmt.Errorf("an authority for the hosts %s and %s would be valid for the whole top-level domain .%[1]s", name, names[below])
		}
	}
	return c, nil
}

func subtreeOf(kind int, name string) subtree {
	return subtree{asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: kind, Bytes: []byte(name)}}
}
