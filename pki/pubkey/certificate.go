package pubkey

import (
	"encoding/asn1"
	"fmt"
	"math/big"
)

var oidPSS = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 1, 10}

// Names holds the fields by which PKCS#11 programs find an X.509 certificate, in DER.
type Names struct{ Subject, Issuer, Serial []byte }

// certificate has the leading fields of RFC 5280, section 4.1. It parses certificates of old CAs that crypto/x509
// refuses, such as those with a negative serial number.
type certificate struct {
	TBS struct {
		Version                                      int `asn1:"optional,explicit,default:0,tag:0"`
		Serial, Algorithm, Issuer, Validity, Subject asn1.RawValue
		Key                                          asn1.RawValue
	}
}

// CertificateNames reads the names of an X.509 certificate.
func CertificateNames(der []byte) (Names, error) {
	var c certificate
	if _, err := asn1.Unmarshal(der, &c); err != nil {
		return Names{}, fmt.Errorf("not a certificate in DER: %w", err)
	}
	return Names{Subject: c.TBS.Subject.FullBytes, Issuer: c.TBS.Issuer.FullBytes, Serial: c.TBS.Serial.FullBytes}, nil
}

// OfCertificate reads the public key of an X.509 certificate, in all forms in which certificates have keys.
func OfCertificate(der []byte) (*Key, error) {
	var c certificate
	if _, err := asn1.Unmarshal(der, &c); err != nil {
		return nil, fmt.Errorf("not a certificate in DER: %w", err)
	}
	return OfInfo(c.TBS.Key.FullBytes)
}

// OfInfo reads the SubjectPublicKeyInfo of a certificate or request. Unlike Parse, it accepts every encoding of a key.
func OfInfo(der []byte) (*Key, error) {
	var s spki
	if _, err := asn1.Unmarshal(der, &s); err != nil {
		return nil, fmt.Errorf("not a SubjectPublicKeyInfo in DER: %w", err)
	}

	switch oid := s.Algorithm.OID; {
	case oid.Equal(oidPSS): // an RSA key that may sign by PSS only
		s.Algorithm.OID = oidRSA
		s.Algorithm.Params = asn1.NullRawValue
	case oid.Equal(oidEC):
		return NewEC(s.Algorithm.Params.FullBytes, uncompressed(CurveOf(s.Algorithm.Params.FullBytes), s.Key.Bytes))
	}

	public, err := asn1.Marshal(s)
	if err != nil {
		return nil, err
	}
	return Parse(public)
}

// uncompressed returns a point with both coordinates (SEC 1, section 2.3.4).
func uncompressed(curve string, point []byte) []byte {
	c, known := curves[curve]
	if !known || len(point) != 1+(c.Params().BitSize+7)/8 || point[0]&^1 != 2 {
		return point
	}
	x := new(big.Int).SetBytes(point[1:])
	y := c.y(x)
	if y == nil {
		return point
	}
	if y.Bit(0) != uint(point[0]&1) {
		y.Sub(c.Params().P, y)
	}
	return append(append([]byte{4}, point[1:]...), y.FillBytes(make([]byte, len(point)-1))...)
}
