package certs

import (
	"bytes"
	"fmt"
	"regexp"
)

const padding = " \t\r\n\x00\x1a" // as editors and transfers add it

var (
	pemBegin = []byte("-----BEGIN")
	pemEnd   = regexp.MustCompile(`^-----END [^-\n]+-----\s*`)
)

// IsBinary distinguishes a SEQUENCE in BER or DER from text that begins with "0".
func IsBinary(b []byte) bool {
	const integer, oid = 2, 6
	return len(b) > 4 && b[0] == berSequence && ((b[1] >= 0x80 && b[1] <= 0x88) || b[2] == integer || (b[2] == berSequence && b[4] == oid))
}

// Sections splits a file, which may be a concatenation of several, into binary values and texts. It fails if parsing those sections would
// overlook an object in the file. The sections share the memory of file, and there is at least one.
func Sections(file []byte) (sections [][]byte, err error) {
	const smallestObject = 40
	for rest := file; ; {
		section := firstSection(rest)
		sections = append(sections, section)
		switch rest = bytes.TrimLeft(rest[len(section):], padding); {
		case IsBinary(rest), bytes.Contains(rest, pemBegin):
		case len(rest) < smallestObject:
			return sections, nil
		default:
			return nil, fmt.Errorf("the last %d bytes of the file are neither DER nor PEM: copy it again, or put each object in its own file", len(rest))
		}
	}
}

func firstSection(file []byte) []byte {
	if IsBinary(file) {
		_, rest, _ := NextBER(file) // a damaged value has no rest, and its reader reports it
		return file[:len(file)-len(rest)]
	}

	for at := 0; ; {
		next := bytes.Index(file[at:], []byte("-----END "))
		if next < 0 {
			return file
		}
		at += next + max(1, len(pemEnd.Find(file[at+next:])))
		if IsBinary(file[at:]) {
			return file[:at]
		}
	}
}
