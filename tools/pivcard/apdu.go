package pivcard

import (
	"bytes"
	"encoding/binary"
)

// A status ends each response (ISO 7816-4).
type status uint16

const (
	ok             status = 0x9000
	moreData       status = 0x6100 // with the number of bytes
	triesLeft      status = 0x63c0 // with their number
	padTimeout     status = 0x6400
	wrongLength    status = 0x6700
	notAllowed     status = 0x6982
	blocked        status = 0x6983
	wrongData      status = 0x6a80
	notFound       status = 0x6a82
	wrongParameter status = 0x6a86
	noReference    status = 0x6a88
	notSupported   status = 0x6d00
)

// An apdu is a command to the card.
type apdu struct {
	class, instruction, p1, p2 byte
	data                       []byte
	expected                   int // bytes of the response
}

// chained is the bit of the class byte that means that the next command continues the data.
const chained = 0x10

// parseAPDU reads the short and the extended form.
func parseAPDU(b []byte) (a apdu, valid bool) {
	if len(b) < 4 {
		return a, false
	}

	a = apdu{class: b[0], instruction: b[1], p1: b[2], p2: b[3], expected: 256}
	b = b[4:]
	width := 1
	if len(b) >= 3 && b[0] == 0 { // the extended form, with lengths of two bytes
		width = 2
		a.expected = 0xfff0 // what fits into a message of vpcd
		b = b[1:]
	}

	if len(b) > width {
		n := number(b[:width])
		if len(b) < width+n {
			return a, false
		}
		a.data = b[width : width+n]
		b = b[width+n:]
	}

	if n := number(b); n > 0 {
		a.expected = min(n, a.expected)
	}
	return a, len(b) == 0 || len(b) == width
}

// Body returns the data of a command, and the size of the response that it expects.
func Body(command []byte) (data []byte, expected int, valid bool) {
	a, valid := parseAPDU(command)
	return a.data, a.expected, valid
}

func number(b []byte) (n int) {
	for _, digit := range b {
		n = n<<8 | int(digit)
	}
	return n
}

func response(data []byte, s status) []byte {
	return binary.BigEndian.AppendUint16(bytes.Clone(data), uint16(s))
}

// fields decodes values with one-byte tags, up to the first truncated one. An empty value is not nil.
func fields(b []byte) map[byte][]byte {
	found := map[byte][]byte{}
	for len(b) >= 2 {
		tag := b[0]
		n := int(b[1])
		rest := b[2:]
		if width := n - 0x80; width > 0 && width <= min(2, len(rest)) {
			n = number(rest[:width])
			rest = rest[width:]
		}
		if n > len(rest) {
			break
		}
		found[tag], b = rest[:n], rest[n:]
	}

	return found
}
