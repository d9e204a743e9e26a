package certs

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"math/big"
	"slices"
	"time"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// Extensions of revocation lists and their entries.
const (
	crlNumber         OID = "2.5.29.20"
	reasonCode        OID = "2.5.29.21"
	invalidityDate    OID = "2.5.29.24"
	deltaIndicator    OID = "2.5.29.27"
	issuingPoint      OID = "2.5.29.28"
	certificateIssuer OID = "2.5.29.29"
	freshestCRL       OID = "2.5.29.46"
)

// A CRL is a certificate revocation list (RFC 5280, section 5).
type CRL struct {
	Issuer                 Name
	Number                 *big.Int // nil if it has none
	ThisUpdate, NextUpdate time.Time
	Entries                []CRLEntry

	// ParseCRL sets these.
	KeyID    []byte   // of its issuer; may be empty
	Base     *big.Int // of a delta list: the number of the list since which it has the changes
	HasDelta bool     // it names a delta list
	Scope    string   // its issuing distribution point in DER; with one, it may cover only some certificates
	Indirect bool     // it has entries for other issuers
	Unknown  OID      // a critical extension of the list or an entry whose meaning is not known; may be empty

	tbs, algorithm, signature []byte
}

// A CRLEntry revokes one certificate.
type CRLEntry struct {
	Serial       *big.Int
	Time         time.Time
	Reason       int       // RFC 5280, section 5.3.1
	InvalidSince time.Time // when the key was compromised; may be zero
}

var errNoCRL = errors.New("not a revocation list in DER")

// ParseCRL reads a list in DER. Unlike crypto/x509, it reads version 1, which "openssl ca" writes unless it has a file for numbers.
func ParseCRL(der []byte) (*CRL, error) {
	l, entries, ok := readCRL(der)
	for ok && !entries.Empty() {
		ok = l.readEntry(&entries)
	}
	if !ok {
		return nil, errNoCRL
	}
	return l, nil
}

// CountCRLEntries returns the number of entries of a list in DER. It is fast, because it does not parse them.
func CountCRLEntries(der []byte) (n int) {
	for _, entries, _ := readCRL(der); entries.SkipASN1(asn1.SEQUENCE); {
		n++
	}
	return n
}

// CRLKeyID returns the authority key identifier of a list in DER, or nil. It is fast, because it does not parse the entries.
func CRLKeyID(der []byte) []byte {
	if l, _, ok := readCRL(der); ok {
		return l.KeyID
	}
	return nil
}

// readCRL reads all of a list but its entries.
func readCRL(der []byte) (l *CRL, entries cryptobyte.String, ok bool) {
	l = new(CRL)
	if l.tbs, l.algorithm, l.signature, ok = readSigned(der); !ok {
		return nil, nil, false
	}

	var tail cryptobyte.String
	var extensions Extensions
	tbs := contents(l.tbs)
	if !tbs.SkipOptionalASN1(asn1.INTEGER) || !tbs.SkipASN1(asn1.SEQUENCE) || !readName(&tbs, &l.Issuer) || !readTime(&tbs, &l.ThisUpdate) {
		return nil, nil, false
	}

	readTime(&tbs, &l.NextUpdate) // it is optional
	if !tbs.ReadOptionalASN1(&entries, nil, asn1.SEQUENCE) || !tbs.ReadOptionalASN1(&tail, &ok, tagged(0)) || !tbs.Empty() ||
		(ok && !readExtensions(&tail, &extensions)) {
		return nil, nil, false
	}
	if extensions.Has(crlNumber) {
		l.Number = new(big.Int).SetBytes(extensions.inside(crlNumber))
	}
	if extensions.Has(deltaIndicator) {
		l.Base = new(big.Int).SetBytes(extensions.inside(deltaIndicator))
	}

	scope, _ := extensions.Get(issuingPoint)
	l.Scope = string(scope.Value)
	l.KeyID = extensions.Authority().KeyID
	l.HasDelta = extensions.Has(freshestCRL)
	l.noteUnknown(extensions, crlNumber, deltaIndicator, issuingPoint, freshestCRL, AuthorityKeyID, IssuerNames)
	return l, entries, true
}

func (l *CRL) readEntry(in *cryptobyte.String) bool {
	var one, serial cryptobyte.String
	var e CRLEntry
	var extensions Extensions
	if !in.ReadASN1(&one, asn1.SEQUENCE) || !one.ReadASN1(&serial, asn1.INTEGER) || !readTime(&one, &e.Time) ||
		(!one.Empty() && !readExtensions(&one, &extensions)) {
		return false
	}
	if x, has := extensions.Get(reasonCode); has && !(*cryptobyte.String)(&x.Value).ReadASN1Enum(&e.Reason) {
		return false
	}
	if x, has := extensions.Get(invalidityDate); has && !readTime((*cryptobyte.String)(&x.Value), &e.InvalidSince) {
		return false
	}

	l.noteUnknown(extensions, reasonCode, invalidityDate, certificateIssuer)
	e.Serial = integer(serial)
	l.Indirect = l.Indirect || extensions.Has(certificateIssuer)
	l.Entries = append(l.Entries, e)
	return true
}

func (l *CRL) noteUnknown(extensions Extensions, known ...OID) {
	for _, x := range extensions {
		if x.Critical && !slices.Contains(known, x.ID) {
			l.Unknown = x.ID
		}
	}
}

// CheckSignature checks that a list that ParseCRL returned was signed with a key. The errors are those of Verify.
func (l *CRL) CheckSignature(publicKey []byte) error {
	return Verify(l.algorithm, publicKey, l.tbs, l.signature)
}

// Sign returns the list in DER. Its issuer and key identifier are those of ca, byte for byte.
func (l *CRL) Sign(ca *Certificate, algorithm []byte, signer crypto.Signer) ([]byte, error) {
	template := &x509.RevocationList{Number: l.Number, ThisUpdate: l.ThisUpdate, NextUpdate: l.NextUpdate}
	for _, e := range l.Entries {
		entry := x509.RevocationListEntry{SerialNumber: e.Serial, RevocationTime: e.Time, ReasonCode: e.Reason}
		if !e.InvalidSince.IsZero() {
			date := encode(asn1.GeneralizedTime, []byte(e.InvalidSince.UTC().Format("20060102150405Z")))
			entry.ExtraExtensions = []pkix.Extension{{Id: []int{2, 5, 29, 24}, Value: date}}
		}
		template.RevokedCertificateEntries = append(template.RevokedCertificateEntries, entry)
	}

	issuer := &x509.Certificate{RawSubject: ca.Subject, SubjectKeyId: ca.Extensions.KeyID(), KeyUsage: x509.KeyUsageCRLSign}
	if len(issuer.SubjectKeyId) == 0 {
		issuer.SubjectKeyId = KeyIDOf(ca.PublicKey)
	}

	// crypto/x509 encodes the list, but cannot sign with Brainpool keys, or those of CIRCL. So it gets a key whose signature is discarded.
	der, err := x509.CreateRevocationList(rand.Reader, template, issuer, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		return nil, err
	}

	tbs, _, _, _ := readSigned(der)
	fields, _ := elements(contents(tbs))
	fields[1] = algorithm // after the version
	return sign(encode(asn1.SEQUENCE, fields...), algorithm, signer, ca.PublicKey)
}

// Digest returns 16 hexadecimal digits that are the same for Equal names. With a serial number, that of an issuer identifies a certificate.
func (n Name) Digest() string {
	sum := sha256.Sum256([]byte(n.key()))
	return hex.EncodeToString(sum[:8])
}
