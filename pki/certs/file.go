package certs

import (
	"bytes"
	"errors"
)

// Identifier octets in a PKCS #7 file.
const (
	berSequence    = 0x30
	berFirstTagged = 0xa0
	berConstructed = 0x20
)

const signedData OID = "1.2.840.113549.1.7.2"

// InPKCS7 returns the certificates in a PKCS #7 file in BER or DER (RFC 5652, section 5.1), without reading them.
func InPKCS7(file []byte) (list [][]byte, err error) {
	damaged := errors.New("it is damaged or cut off")
	info, ok := berChildren(file)
	if !ok || len(info) < 2 {
		return nil, damaged
	}
	if !bytes.Equal(info[0], signedData.der()) {
		return nil, errors.New("it contains other data than certificates")
	}

	content, ok := berChildren(info[1])
	if !ok || len(content) != 1 {
		return nil, damaged
	}

	fields, ok := berChildren(content[0])
	if !ok || len(fields) < 4 {
		return nil, damaged
	}
	if fields[3][0] != berFirstTagged {
		return nil, nil
	}

	choices, ok := berChildren(fields[3])
	if !ok {
		return nil, damaged
	}

	for _, c := range choices {
		if c[0] == berSequence { // the others are attribute certificates
			list = append(list, c)
		}
	}
	return list, nil
}

// berChildren returns the values inside the first value of b.
func berChildren(b []byte) (list [][]byte, ok bool) {
	inner, _, ok := berValue(b, 0)
	for ok && len(inner) > 0 {
		var rest []byte
		if _, rest, ok = berValue(inner, 0); ok {
			list = append(list, inner[:len(inner)-len(rest)])
			inner = rest
		}
	}
	return list, ok
}

// NextBER returns the contents of the first BER value of b, and the bytes after that value.
func NextBER(b []byte) (inner, rest []byte, ok bool) { return berValue(b, 0) }

func berValue(b []byte, depth int) (inner, rest []byte, ok bool) {
	const deepest = 32
	if len(b) < 2 || depth > deepest {
		return nil, nil, false
	}

	length := uint64(b[1])
	body := b[2:]
	size := int(b[1] &^ 0x80)
	switch {
	case b[1] == 0x80: // the contents end with two zeros
		for rest, ok = body, b[0]&berConstructed != 0; ok; _, rest, ok = berValue(rest, depth+1) {
			if bytes.HasPrefix(rest, []byte{0, 0}) {
				return body[:len(body)-len(rest)], rest[2:], true
			}
		}
		return nil, nil, false
	case b[1] > 0x80:
		if size > 8 || size > len(body) {
			return nil, nil, false
		}
		length = 0
		for _, digit := range body[:size] {
			length = length<<8 | uint64(digit)
		}
		body = body[size:]
	}

	if length > uint64(len(body)) {
		return nil, nil, false
	}
	return body[:length], body[length:], true
}
