package certs

import (
	"bytes"
	"crypto/x509"
	"math/big"
	"math/bits"
	"slices"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// An OID is an object identifier in dotted form. Its numbers may be of any size, as those made from UUIDs are.
type OID string

// Extensions that this package understands.
const (
	SubjectKeyID      OID = "2.5.29.14"
	KeyUsages         OID = "2.5.29.15"
	AlternativeNames  OID = "2.5.29.17"
	IssuerNames       OID = "2.5.29.18"
	BasicConstraints  OID = "2.5.29.19"
	NameConstraints   OID = "2.5.29.30"
	CRLDistribution   OID = "2.5.29.31"
	Policies          OID = "2.5.29.32"
	AuthorityKeyID    OID = "2.5.29.35"
	ExtendedKeyUsages OID = "2.5.29.37"
	AuthorityAccess   OID = "1.3.6.1.5.5.7.1.1"
	OCSPNoCheck       OID = "1.3.6.1.5.5.7.48.1.5"
)

// Purposes in the extended key usage.
const (
	AnyPurpose  OID = "2.5.29.37.0"
	ServerAuth  OID = "1.3.6.1.5.5.7.3.1"
	ClientAuth  OID = "1.3.6.1.5.5.7.3.2"
	CodeSigning OID = "1.3.6.1.5.5.7.3.3"
	OCSPSigning OID = "1.3.6.1.5.5.7.3.9"
)

func readOID(in *cryptobyte.String, id *OID) bool {
	const longest = 256 // printing takes quadratic time
	var content cryptobyte.String
	var o x509.OID
	if !in.ReadASN1(&content, asn1.OBJECT_IDENTIFIER) || len(content) > longest || o.UnmarshalBinary(content) != nil {
		return false
	}
	*id = OID(o.String())
	return true
}

// der encodes the identifier, and returns nil if it is not one.
func (id OID) der() []byte {
	o, err := x509.ParseOID(string(id))
	if err != nil {
		return nil
	}
	content, _ := o.MarshalBinary() // never fails
	return encode(asn1.OBJECT_IDENTIFIER, content)
}

// An Extension is one extension of a certificate or request.
type Extension struct {
	ID       OID
	Critical bool
	Value    []byte // DER
}

// Extensions are in the order of their certificate.
type Extensions []Extension

func readExtensions(in *cryptobyte.String, list *Extensions) bool {
	var all cryptobyte.String
	if !in.ReadASN1(&all, asn1.SEQUENCE) {
		return false
	}
	for !all.Empty() {
		var one cryptobyte.String
		var e Extension
		if !all.ReadASN1(&one, asn1.SEQUENCE) || !readOID(&one, &e.ID) || !readFlag(&one, &e.Critical) || !one.ReadASN1Bytes(&e.Value, asn1.OCTET_STRING) {
			return false
		}
		*list = append(*list, e)
	}
	return true
}

// readFlag reads an optional BOOLEAN. Some CAs write true as 1.
func readFlag(in *cryptobyte.String, flag *bool) bool {
	var content cryptobyte.String
	ok := in.ReadOptionalASN1(&content, nil, asn1.BOOLEAN)
	*flag = len(content) == 1 && content[0] != 0
	return ok
}

var derTrue = encode(asn1.BOOLEAN, []byte{0xff})

func (list Extensions) der() []byte {
	var all [][]byte
	for _, e := range list {
		var critical []byte
		if e.Critical {
			critical = derTrue
		}
		all = append(all, encode(asn1.SEQUENCE, e.ID.der(), critical, encode(asn1.OCTET_STRING, e.Value)))
	}
	return encode(asn1.SEQUENCE, all...)
}

// Get returns the extension with an identifier.
func (list Extensions) Get(id OID) (Extension, bool) {
	for _, e := range list {
		if e.ID == id {
			return e, true
		}
	}
	return Extension{}, false
}

// Has reports whether there is an extension with an identifier.
func (list Extensions) Has(id OID) bool {
	_, ok := list.Get(id)
	return ok
}

// With returns a copy of the list that contains e. If the list already has an extension with the ID of e, only the value is replaced: the
// extension keeps its position and its Critical flag, and e.Critical is ignored. Otherwise e is appended.
func (list Extensions) With(e Extension) Extensions {
	list = slices.Clone(list)
	if at := slices.IndexFunc(list, func(o Extension) bool { return o.ID == e.ID }); at >= 0 {
		list[at].Value = e.Value
		return list
	}
	return append(list, e)
}

// Without returns the list without some extensions.
func (list Extensions) Without(ids ...OID) Extensions {
	return slices.DeleteFunc(slices.Clone(list), func(e Extension) bool { return slices.Contains(ids, e.ID) })
}

// inside returns the value of an extension without its outer tag and length. The result is empty if the extension is absent.
func (list Extensions) inside(id OID) cryptobyte.String {
	e, _ := list.Get(id)
	return contents(e.Value)
}

// KeyID returns the subject key identifier, or nil.
func (list Extensions) KeyID() []byte { return list.inside(SubjectKeyID) }

// NewKeyID returns the extension with a subject key identifier.
func NewKeyID(id []byte) Extension {
	return Extension{ID: SubjectKeyID, Value: encode(asn1.OCTET_STRING, id)}
}

// An Authority says which certificate is the issuer's. Each part is optional.
type Authority struct {
	KeyID  []byte
	Issuer Name     // of the issuer's certificate
	Serial *big.Int // of the issuer's certificate
}

// Authority returns the authority key identifier.
func (list Extensions) Authority() (a Authority) {
	var names, serial cryptobyte.String
	var numbered bool
	in := list.inside(AuthorityKeyID)
	if !in.ReadOptionalASN1((*cryptobyte.String)(&a.KeyID), nil, asn1.Tag(0).ContextSpecific()) || !in.ReadOptionalASN1(&names, nil, tagged(1)) ||
		!in.ReadOptionalASN1(&serial, &numbered, asn1.Tag(2).ContextSpecific()) {
		return Authority{}
	}

	all, _ := elements(names)
	if at := slices.IndexFunc(all, func(n []byte) bool { return asn1.Tag(n[0]) == tagged(4) }); at >= 0 {
		a.Issuer = Name(contents(all[at]))
	}
	if numbered {
		a.Serial = integer(serial)
	}
	return a
}

// Matches reports whether c can be the issuer's certificate that a refers to. A part that is absent is not compared.
func (a Authority) Matches(c *Certificate) bool {
	id := c.Extensions.KeyID()
	return (len(a.KeyID) == 0 || len(id) == 0 || bytes.Equal(a.KeyID, id)) &&
		(a.Serial == nil || a.Serial.Cmp(c.Serial) == 0) && (a.Issuer == nil || a.Issuer.Equal(c.Issuer))
}

// Extension encodes the authority key identifier.
func (a Authority) Extension() Extension {
	var parts [][]byte
	if len(a.KeyID) > 0 {
		parts = append(parts, encode(asn1.Tag(0).ContextSpecific(), a.KeyID))
	}
	if a.Issuer != nil {
		parts = append(parts, encode(tagged(1), encode(tagged(4), a.Issuer)))
	}
	if a.Serial != nil {
		parts = append(parts, encode(asn1.Tag(2).ContextSpecific(), contents(encodeInteger(a.Serial))))
	}
	return Extension{ID: AuthorityKeyID, Value: encode(asn1.SEQUENCE, parts...)}
}

func encodeInteger(n *big.Int) []byte {
	var b cryptobyte.Builder
	b.AddASN1BigInt(n)
	return b.BytesOrPanic()
}

// A KeyUsage is a set of the bits in RFC 5280, section 4.2.1.3.
type KeyUsage uint16

// The key usages that Keyferry sets in certificates or checks. Bit n of a KeyUsage is bit n of the BIT STRING in RFC 5280.
const (
	DigitalSignature KeyUsage = 1 << 0
	CertSign         KeyUsage = 1 << 5
	CRLSign          KeyUsage = 1 << 6
)

// KeyUsage returns the key usage, and whether the certificate limits it.
func (list Extensions) KeyUsage() (u KeyUsage, limited bool) {
	in := list.inside(KeyUsages)
	// The first byte of a BIT STRING counts its unused bits. The next two hold the usages, with bit 0 as the most significant.
	for i := 1; i < min(len(in), 3); i++ { // after the number of unused bits
		u |= KeyUsage(bits.Reverse8(in[i])) << (8 * (i - 1))
	}
	return u, list.Has(KeyUsages)
}

// Extension encodes the key usage as a critical extension. Only bits 0 to 7 are encoded, so decipherOnly is left out.
func (u KeyUsage) Extension() Extension {
	b := bits.Reverse8(uint8(u))
	return Extension{KeyUsages, true, encode(asn1.BIT_STRING, []byte{byte(bits.TrailingZeros8(b)), b})}
}

// Unlimited is the path length of a CA without such a limit.
const Unlimited = -1

func (list Extensions) basicConstraints() (ca bool, pathLength int, present bool) {
	in := list.inside(BasicConstraints)
	if !readFlag(&in, &ca) || !in.ReadASN1Integer(&pathLength) || pathLength < 0 {
		pathLength = Unlimited
	}
	return ca, pathLength, list.Has(BasicConstraints)
}

// PathLength returns how many levels of CAs may follow below a CA, or Unlimited.
func (list Extensions) PathLength() int {
	_, n, _ := list.basicConstraints()
	return n
}

// NewBasicConstraints returns the extension that says whether a certificate is a CA's.
func NewBasicConstraints(ca bool, pathLength int) Extension {
	var parts [][]byte
	if ca {
		parts = append(parts, derTrue)
	}
	if ca && pathLength != Unlimited {
		parts = append(parts, encodeInteger(big.NewInt(int64(pathLength))))
	}
	return Extension{BasicConstraints, true, encode(asn1.SEQUENCE, parts...)}
}

// Purposes returns the extended key usage.
func (list Extensions) Purposes() (ids []OID) {
	var id OID
	for in := list.inside(ExtendedKeyUsages); readOID(&in, &id); {
		ids = append(ids, id)
	}
	return ids
}

// NewPurposes returns the extension with an extended key usage.
func NewPurposes(ids ...OID) Extension {
	var parts [][]byte
	for _, id := range ids {
		parts = append(parts, id.der())
	}
	return Extension{ID: ExtendedKeyUsages, Value: encode(asn1.SEQUENCE, parts...)}
}
