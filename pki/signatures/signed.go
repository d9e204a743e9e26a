package signatures

import (
	"bytes"
	"slices"
)

// This file finds the signatures in ASN.1 structures. It reads BER, because programs that stream write PKCS #7 with indefinite lengths,
// which encoding/asn1 refuses.

const (
	tagBitString   = 0x03
	tagOctetString = 0x04
	tagOID         = 0x06
	tagSequence    = 0x30
	tagSet         = 0x31
	tagUnsigned    = 0xa1 // the unsigned attributes of a signer

	maxDepth = 32
)

var (
	oidSignedData = []byte{0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x07, 0x02}       // 1.2.840.113549.1.7.2
	oidNested     = []byte{0x2b, 0x06, 0x01, 0x04, 0x01, 0x82, 0x37, 0x02, 0x04, 0x01} // 1.3.6.1.4.1.311.2.4.1: a further Authenticode signature

	// winCertificate follows the length in the header that some programs keep before the signature of a Windows executable.
	winCertificate = []byte{0x00, 0x02, 0x02, 0x00}
)

// An element is a value in BER.
type element struct {
	tag     byte
	content []byte
}

// next splits the first element off data.
func next(data []byte, depth int) (e element, rest []byte, ok bool) {
	if len(data) < 2 || depth > maxDepth {
		return e, nil, false
	}

	e.tag = data[0]
	size := int(data[1])
	data = data[2:]
	if size == 0x80 {
		for rest = data; !bytes.HasPrefix(rest, []byte{0, 0}); {
			if _, rest, ok = next(rest, depth+1); !ok {
				return e, nil, false
			}
		}
		e.content = data[:len(data)-len(rest)]
		return e, rest[2:], true
	}

	if digits := size - 0x80; digits > 0 {
		if digits > min(4, len(data)) {
			return e, nil, false
		}
		size = 0
		for _, digit := range data[:digits] {
			size = size<<8 | int(digit)
		}
		data = data[digits:]
	}

	if size < 0 || size > len(data) {
		return e, nil, false
	}
	e.content = data[:size]
	return e, data[size:], true
}

// maxChildren is more than the structures have whose elements are needed.
const maxChildren = 100

// children returns the elements inside e, or nil if it has something else.
func (e element) children() (list []element) {
	for rest := e.content; len(rest) > 0; {
		child, after, ok := next(rest, 0)
		if !ok || len(list) == maxChildren {
			return nil
		}
		list = append(list, child)
		rest = after
	}
	return list
}

func (e element) is(oid []byte) bool { return e.tag == tagOID && bytes.Equal(e.content, oid) }

// parseSigned returns the signatures of a certificate, CRL, certificate request or PKCS #7 structure, or nil for other data.
func parseSigned(data []byte) []Signature {
	if len(data) > 8 && bytes.Equal(data[4:8], winCertificate) {
		data = data[8:]
	}

	outer, _, ok := next(data, 0) // padding may follow
	if !ok || outer.tag != tagSequence {
		return nil
	}

	parts := outer.children()
	if len(parts) == 3 && parts[0].tag == tagSequence && parts[1].tag == tagSequence && parts[2].tag == tagBitString && len(parts[2].content) > 1 {
		return []Signature{newSignature("a certificate, CRL or certificate request", parts[2].content[1:])}
	}
	return parsePKCS7(outer, true)
}

// parsePKCS7 returns the signatures of the signers in a ContentInfo (RFC 5652). It leaves out those of certificates and time stamps.
func parsePKCS7(info element, outermost bool) (found []Signature) {
	parts := info.children()
	if len(parts) != 2 || !parts[0].is(oidSignedData) {
		return nil
	}

	signedData, _, _ := next(parts[1].content, 0)
	fields := signedData.children()
	if len(fields) == 0 || fields[len(fields)-1].tag != tagSet {
		return nil
	}

	for _, signer := range fields[len(fields)-1].children() {
		fields := signer.children()
		i := slices.IndexFunc(fields, func(e element) bool { return e.tag == tagOctetString })
		if i < 0 {
			continue
		}

		found = append(found, newSignature("a PKCS #7 signature", fields[i].content))
		if last := fields[len(fields)-1]; outermost && last.tag == tagUnsigned {
			found = append(found, parseNested(last)...)
		}
	}

	return found
}

// parseNested returns the further Authenticode signatures among the unsigned attributes of a signer.
func parseNested(attributes element) (found []Signature) {
	for _, attribute := range attributes.children() {
		parts := attribute.children()
		if len(parts) != 2 || !parts[0].is(oidNested) {
			continue
		}
		for _, info := range parts[1].children() {
			found = append(found, parsePKCS7(info, false)...)
		}
	}
	return found
}
