// Package tlv encodes and decodes the BER-TLV values of smart cards (ISO 7816-4), with tags of one or two bytes.
package tlv

import (
	"bytes"
	"encoding/binary"
)

// Encode returns the parts as one value with a tag.
func Encode(tag uint16, parts ...[]byte) []byte {
	value := bytes.Join(parts, nil)
	head := bytes.TrimPrefix(binary.BigEndian.AppendUint16(nil, tag), []byte{0})
	switch n := len(value); {
	case n < 0x80:
		head = append(head, byte(n))
	case n < 0x100:
		head = append(head, 0x81, byte(n))
	default:
		head = append(head, 0x82, byte(n>>8), byte(n))
	}
	return append(head, value...)
}

// Cut decodes the first value. All results are zero if that is truncated.
func Cut(b []byte) (tag uint16, value, rest []byte) {
	if len(b) > 2 && b[0]&0x1f == 0x1f {
		tag = uint16(b[0]) << 8
		b = b[1:]
	}
	if len(b) < 2 {
		return 0, nil, nil
	}

	tag = tag | uint16(b[0])
	n := int(b[1])
	b = b[2:]
	switch {
	case n == 0x81 && len(b) >= 1:
		n = int(b[0])
		b = b[1:]
	case n == 0x82 && len(b) >= 2:
		n = int(binary.BigEndian.Uint16(b))
		b = b[2:]
	case n >= 0x80:
		return 0, nil, nil
	}

	if n > len(b) {
		return 0, nil, nil
	}
	return tag, b[:n:n], b[n:]
}

// Find returns the first value at a path of nested tags, or nil.
func Find(b []byte, path ...uint16) []byte {
	for len(path) > 0 {
		tag, value, rest := Cut(b)
		if value == nil {
			return nil
		}
		b = rest
		if tag == path[0] {
			b = value
			path = path[1:]
		}
	}
	return b
}
