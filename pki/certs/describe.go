package certs

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/pki/pubkey"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// A Field is one part of a certificate in readable form.
type Field struct {
	Name     string
	Values   []string
	Critical bool
}

var extensionNames = map[OID]string{
	SubjectKeyID: "Key identifier", KeyUsages: "Key usage", AlternativeNames: "Alternative names", IssuerNames: "Issuer's alternative names",
	BasicConstraints: "Basic constraints", NameConstraints: "Name constraints", CRLDistribution: "CRL addresses", Policies: "Policies",
	AuthorityKeyID: "Issuer's key identifier", ExtendedKeyUsages: "Extended key usage", AuthorityAccess: "Issuer addresses", OCSPNoCheck: "OCSP no check",
	"2.5.29.16": "Private key usage period", "2.5.29.33": "Policy mappings", "2.5.29.36": "Policy constraints", "2.5.29.54": "Inhibit any policy",
	"1.3.6.1.5.5.7.1.3": "Qualified certificate statements", "1.3.6.1.5.5.7.1.11": "Subject information access", "1.3.6.1.5.5.7.1.24": "TLS features",
	"2.16.840.1.113730.1.1": "Netscape certificate type", "2.16.840.1.113730.1.13": "Netscape comment",
	"1.3.6.1.4.1.311.20.2": "Microsoft template name", "1.3.6.1.4.1.311.21.7": "Microsoft template", "1.3.6.1.4.1.311.21.1": "Microsoft CA version",
	"1.3.6.1.4.1.311.21.2": "Microsoft previous CA certificate", timestamps: "Signed certificate timestamps", poison: "Precertificate poison",
	altAlgorithm: "Alternative signature algorithm", altSignature: "Alternative signature",
}

var purposeNames = map[OID]string{
	AnyPurpose: "any purpose", ServerAuth: "TLS server", ClientAuth: "TLS client", CodeSigning: "code signing", OCSPSigning: "OCSP signing",
	"1.3.6.1.5.5.7.3.4": "e-mail protection", "1.3.6.1.5.5.7.3.8": "time stamping", "1.3.6.1.4.1.311.20.2.2": "smart card login",
}

var usageNames = []string{"digital signature", "non-repudiation", "key encipherment", "data encipherment", "key agreement",
	"certificate signing", "CRL signing", "encipher only", "decipher only"}

// ExtensionName returns the common name of an extension.
func ExtensionName(id OID) string { return cmp.Or(extensionNames[id], "Extension "+string(id)) }

// PurposeName returns the common name of a purpose in the extended key usage.
func PurposeName(id OID) string { return cmp.Or(purposeNames[id], string(id)) }

// Describe returns a field for each extension, also for unknown and malformed ones.
func (c *Certificate) Describe() (fields []Field) {
	for _, e := range c.Extensions {
		values := c.values(e)
		if len(values) == 0 {
			values = []string{formatDER(e.Value)}
		}
		fields = append(fields, Field{ExtensionName(e.ID), values, e.Critical})
	}
	return fields
}

// values describes an extension that this package understands.
func (c *Certificate) values(e Extension) (values []string) {
	one := Extensions{e}
	items, _ := elements(contents(e.Value))
	switch e.ID {
	case SubjectKeyID:
		return []string{fmt.Sprintf("%x", one.KeyID())}
	case AuthorityKeyID:
		return c.authorityValues(one.Authority())
	case OCSPNoCheck:
		return []string{"not checked for revocation"}
	case BasicConstraints:
		switch ca, n, _ := one.basicConstraints(); {
		case !ca:
			return []string{"not a CA"}
		case n == Unlimited:
			return []string{"CA", "no path length limit"}
		default:
			return []string{"CA", "path length " + strconv.Itoa(n)}
		}
	case KeyUsages:
		usage, _ := one.KeyUsage()
		for bit, name := range usageNames {
			if usage&(1<<bit) != 0 {
				values = append(values, name)
			}
		}
	case ExtendedKeyUsages:
		for _, id := range one.Purposes() {
			values = append(values, PurposeName(id))
		}
	case NameConstraints:
		for _, base := range subtrees(Permitted, one) {
			values = append(values, "permitted "+base.String())
		}
		for _, base := range subtrees(Excluded, one) {
			values = append(values, "excluded "+base.String())
		}
	case AlternativeNames, IssuerNames, Policies, CRLDistribution, AuthorityAccess:
		for _, item := range items {
			values = append(values, itemValue(e.ID, item))
		}
	}

	return values
}

func itemValue(id OID, item []byte) string {
	_, rest := first(item)
	switch {
	case id == AlternativeNames || id == IssuerNames:
		return generalName(item).String()
	case id == Policies && firstOID(item) != "":
		return strings.TrimSpace(string(firstOID(item)) + " " + formatDER(rest))
	case id == CRLDistribution && CRLs.text(item) != "":
		return CRLs.text(item)
	case id == AuthorityAccess && IssuerURLs.text(item) != "":
		return "certificate " + IssuerURLs.text(item)
	case id == AuthorityAccess && OCSPURLs.text(item) != "":
		return "OCSP " + OCSPURLs.text(item)
	}

	return formatDER(item)
}

func (c *Certificate) authorityValues(a Authority) (values []string) {
	if len(a.KeyID) > 0 {
		values = append(values, fmt.Sprintf("%x", a.KeyID))
	}
	switch {
	case a.Serial == nil:
	case c.namesItself():
		values = append(values, "the serial number of this certificate")
	default:
		values = append(values, fmt.Sprintf("serial number %x from %s", a.Serial, a.Issuer))
	}
	return values
}

// DescribeKey returns the type of a public key and the SHA-256 of its SubjectPublicKeyInfo.
func DescribeKey(publicKey []byte) []string {
	return []string{KeyType(publicKey), fmt.Sprintf("SHA-256 %x", sha256.Sum256(publicKey))}
}

// keyFamilies names the keys whose size or curve package pubkey may not be able to tell.
var keyFamilies = map[OID]string{keyRSA: pubkey.RSA, keyPSS: pubkey.RSA, keyEC: pubkey.EC, keyDSA: familyDSA}

// KeyType returns the type of the key in a SubjectPublicKeyInfo, such as "EC P-384" or "RSA 2048".
func KeyType(publicKey []byte) string {
	k, err := pubkey.OfInfo(publicKey)
	switch {
	case err != nil:
		algorithm, _ := first(publicKey)
		id := firstOID(algorithm)
		return cmp.Or(keyFamilies[id], uncheckedNames[id], "type "+string(id))
	case k.Type == pubkey.RSA:
		return fmt.Sprintf("RSA %d", k.Bits)
	}
	return strings.TrimSpace(k.Type + " " + k.Curve)
}

// formatDER shows DER of unknown meaning: its texts, identifiers and numbers, and the rest in hexadecimal. Long values are
// cut, and identified by their hash.
func formatDER(der []byte) string {
	const longest = 300
	text := dump(der, 0)
	if len(text) > longest {
		return fmt.Sprintf("%s… (%d bytes, SHA-256 %x)", strings.ToValidUTF8(text[:longest], ""), len(der), sha256.Sum256(der))
	}
	return text
}

func dump(der []byte, depth int) string {
	const deepest = 8
	values, ok := elements(der)
	if !ok || depth > deepest {
		return fmt.Sprintf("#%x", der)
	}

	var parts []string
	for _, v := range values {
		var id OID
		tag := asn1.Tag(v[0])
		in := cryptobyte.String(v)

		inner := []byte(contents(v))
		text, isText := decodeString(v)
		switch {
		case isText:
			text = strconv.Quote(text)
		case tag == tag.Constructed():
			text = "{" + dump(inner, depth+1) + "}"
		case readOID(&in, &id):
			text = string(id)
		case tag == asn1.INTEGER && len(inner) <= 8:
			text = integer(inner).String()
		case len(inner) > 3 && !bytes.ContainsFunc(inner, func(r rune) bool { return r < ' ' || r > '~' }):
			text = strconv.Quote(string(inner))
		default:
			text = fmt.Sprintf("#%x", v)
		}

		parts = append(parts, text)
	}

	return strings.Join(parts, " ")
}
