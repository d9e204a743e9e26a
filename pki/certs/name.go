package certs

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// A Name is a distinguished name in DER.
type Name []byte

// Attribute types that users can set.
const (
	Country      OID = "2.5.4.6"
	State        OID = "2.5.4.8"
	Locality     OID = "2.5.4.7"
	Organization OID = "2.5.4.10"
	Unit         OID = "2.5.4.11"
	CommonName   OID = "2.5.4.3"

	emailAddress OID = "1.2.840.113549.1.9.1"
)

// usualOrder is the order of these attributes in a name.
var usualOrder = []OID{Country, State, Locality, Organization, Unit, CommonName, emailAddress}

// attributeNames are those of RFC 4514 and, for the others, of OpenSSL.
var attributeNames = map[OID]string{
	Country: "C", State: "ST", Locality: "L", Organization: "O", Unit: "OU", CommonName: "CN", emailAddress: "emailAddress",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID", "1.2.840.113549.1.9.2": "unstructuredName",
	"2.5.4.4": "SN", "2.5.4.5": "SERIALNUMBER", "2.5.4.9": "STREET", "2.5.4.12": "title", "2.5.4.13": "description", "2.5.4.15": "businessCategory",
	"2.5.4.17": "POSTALCODE", "2.5.4.41": "name", "2.5.4.42": "GN", "2.5.4.43": "initials", "2.5.4.44": "generationQualifier",
	"2.5.4.46": "dnQualifier", "2.5.4.65": "pseudonym", "2.5.4.97": "organizationIdentifier",
	"1.3.6.1.4.1.311.60.2.1.1": "jurisdictionL", "1.3.6.1.4.1.311.60.2.1.2": "jurisdictionST", "1.3.6.1.4.1.311.60.2.1.3": "jurisdictionC",
}

// String types that cryptobyte has no names for.
const (
	numericString   asn1.Tag = 18
	visibleString   asn1.Tag = 26
	universalString asn1.Tag = 28
	bmpString       asn1.Tag = 30
)

type attribute struct {
	kind  OID
	value []byte // DER
}

func readName(in *cryptobyte.String, n *Name) bool {
	if !in.ReadASN1Element((*cryptobyte.String)(n), asn1.SEQUENCE) {
		return false
	}
	_, ok := n.parts()
	return ok
}

// parts returns the relative distinguished names, the most general first.
func (n Name) parts() (parts [][]attribute, ok bool) {
	for in := contents(n); !in.Empty(); {
		var set cryptobyte.String
		if !in.ReadASN1(&set, asn1.SET) {
			return nil, false
		}

		var part []attribute
		for !set.Empty() {
			var pair cryptobyte.String
			var a attribute
			if !set.ReadASN1(&pair, asn1.SEQUENCE) || !readOID(&pair, &a.kind) || !pair.ReadAnyASN1Element((*cryptobyte.String)(&a.value), new(asn1.Tag)) {
				return nil, false
			}
			part = append(part, a)
		}

		parts = append(parts, part)
	}

	return parts, true
}

// decodeString returns the text of a DER value of any string type.
func decodeString(der []byte) (string, bool) {
	if len(der) == 0 {
		return "", false
	}

	b := []byte(contents(der))
	var runes []rune
	switch tag := asn1.Tag(der[0]); {
	case tag == bmpString && len(b)%2 == 0:
		var units []uint16
		for unit := range slices.Chunk(b, 2) {
			units = append(units, binary.BigEndian.Uint16(unit))
		}
		runes = utf16.Decode(units)
	case tag == universalString && len(b)%4 == 0:
		for unit := range slices.Chunk(b, 4) {
			runes = append(runes, rune(binary.BigEndian.Uint32(unit)))
		}
	case tag == asn1.UTF8String:
		return string(b), utf8.Valid(b)
	case slices.Contains([]asn1.Tag{asn1.PrintableString, asn1.IA5String, asn1.T61String, numericString, visibleString}, tag):
		for _, c := range b { // Latin-1, as OpenSSL reads them
			runes = append(runes, rune(c))
		}
	default:
		return "", false
	}

	return string(runes), true
}

// Empty reports whether the name has no attributes.
func (n Name) Empty() bool { return len(contents(n)) == 0 }

// String returns the name as RFC 4514 writes it, the most specific part first.
func (n Name) String() string {
	parts, _ := n.parts()
	var written []string
	for _, part := range slices.Backward(parts) {
		var pairs []string
		for _, a := range part {
			value := fmt.Sprintf("#%x", a.value)
			if text, ok := decodeString(a.value); ok {
				value = escaped(text, `,+"<>;`)
			}
			pairs = append(pairs, cmp.Or(attributeNames[a.kind], string(a.kind))+"="+value)
		}
		written = append(written, strings.Join(pairs, "+"))
	}

	return strings.Join(written, ",")
}

// escaped makes text unambiguous for a reader: special characters get a backslash, and invisible ones are written as bytes.
func escaped(text, special string) string {
	var b strings.Builder
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		switch {
		case !unicode.IsPrint(r) || r == utf8.RuneError:
			for _, c := range []byte(text[i : i+size]) {
				fmt.Fprintf(&b, `\%02x`, c)
			}
		case r == '\\' || strings.ContainsRune(special, r) || (i == 0 && (r == '#' || r == ' ')) || (i == len(text)-1 && r == ' '):
			b.WriteString(`\` + string(r))
		default:
			b.WriteRune(r)
		}
		i += size
	}

	return b.String()
}

// Equal reports whether two names match as they do in OpenSSL: regardless of string types, ASCII case and extra white space.
func (n Name) Equal(other Name) bool {
	return bytes.Equal(n, other) || slices.Equal(n.canonical(), other.canonical())
}

// within reports whether n is base or lies below it.
func (n Name) within(base Name) bool {
	parts := n.canonical()
	prefix := base.canonical()
	return len(prefix) <= len(parts) && slices.Equal(parts[:len(prefix)], prefix)
}

func (n Name) canonical() (list []string) {
	parts, _ := n.parts()
	for _, part := range parts {
		var pairs []string
		for _, a := range part {
			text, ok := decodeString(a.value)
			if ok {
				text = lowerASCII(strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r <= ' ' && unicode.IsSpace(r) }), " "))
			} else {
				text = string(a.value)
			}
			pairs = append(pairs, fmt.Sprintf("%s %t %q", a.kind, ok, text))
		}
		slices.Sort(pairs)
		list = append(list, strings.Join(pairs, "+"))
	}

	return list
}

func lowerASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if r < utf8.RuneSelf {
			return unicode.ToLower(r)
		}
		return r
	}, s)
}

// find locates the attribute that Get and With mean: the last common name, because directories also name containers by CN,
// and the first of any other type.
func find(parts [][]attribute, kind OID) (part, at int, found bool) {
	for i := range parts {
		for j, a := range parts[i] {
			if a.kind == kind && (!found || kind == CommonName) {
				part = i
				at = j
				found = true
			}
		}
	}
	return part, at, found
}

// Get returns the text of an attribute, or "".
func (n Name) Get(kind OID) string {
	parts, _ := n.parts()
	part, at, found := find(parts, kind)
	if !found {
		return ""
	}
	text, _ := decodeString(parts[part][at].value)
	return text
}

// CommonName returns the most specific common name, or "".
func (n Name) CommonName() string { return n.Get(CommonName) }

// With returns the name with one attribute replaced, added or, if text is empty, removed. All others keep their bytes.
func (n Name) With(kind OID, text string) Name {
	parts, _ := n.parts()
	tag := asn1.PrintableString
	if strings.Trim(lowerASCII(text), "abcdefghijklmnopqrstuvwxyz0123456789 '()+,-./:=?") != "" {
		tag = asn1.UTF8String
	}

	a := attribute{kind, encode(tag, []byte(text))}
	switch part, at, found := find(parts, kind); {
	case found && text == "":
		parts[part] = slices.Delete(parts[part], at, at+1)
	case found:
		parts[part][at] = a
	case text != "":
		later := usualOrder[slices.Index(usualOrder, kind)+1:]
		place := slices.IndexFunc(parts, func(p []attribute) bool { return len(p) > 0 && slices.Contains(later, p[0].kind) })
		if place < 0 {
			place = len(parts)
		}
		parts = slices.Insert(parts, place, []attribute{a})
	}

	var sets [][]byte
	for _, part := range parts {
		var pairs [][]byte
		for _, a := range part {
			pairs = append(pairs, encode(asn1.SEQUENCE, a.kind.der(), a.value))
		}
		if len(pairs) > 0 {
			slices.SortFunc(pairs, bytes.Compare) // DER orders a SET
			sets = append(sets, encode(asn1.SET, pairs...))
		}
	}

	return encode(asn1.SEQUENCE, sets...)
}
