package text

import (
	"bytes"
	"crypto/sha256"
	"encoding/base32"
	"strings"
	"unicode"
)

const checksumSize = 4

var pastedEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// Pack encodes data as one word with a checksum, for people to copy and paste. The prefix says what it is.
func Pack(prefix string, parts ...[]byte) string {
	b := bytes.Join(parts, nil)
	sum := sha256.Sum256(b)
	return prefix + pastedEncoding.EncodeToString(append(b, sum[:checksumSize]...))
}

// Unpack reverses Pack. It ignores case, and the spaces, line breaks and quotes that copying adds. A damaged word has no data.
func Unpack(prefix, word string) (data []byte, hasPrefix bool) {
	word = strings.Map(func(r rune) rune {
		if r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToUpper(r)
		}
		return -1
	}, word)

	word, hasPrefix = strings.CutPrefix(word, strings.ToUpper(prefix))
	b, err := pastedEncoding.DecodeString(word)
	if !hasPrefix || err != nil || len(b) < checksumSize {
		return nil, hasPrefix
	}

	data = b[:len(b)-checksumSize]
	if sum := sha256.Sum256(data); !bytes.HasSuffix(b, sum[:checksumSize]) {
		return nil, true
	}
	return data, true
}
