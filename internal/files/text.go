package files

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotText is the error for bytes in another encoding, or for text that is damaged.
var ErrNotText = errors.New("the text is neither valid UTF-8 nor valid UTF-16 with a byte order mark: convert it to UTF-8")

// Decode returns a copy of b without its byte order mark. If the mark is that of UTF-16, it converts the rest to UTF-8. It checks
// nothing, so it is only for looking for something in a file. To use all of a file, call Text.
func Decode(b []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), b) // it replaces invalid UTF-16, and does not fail
	return text
}

// Text converts a text file to valid UTF-8 with line feeds, or returns ErrNotText. Errors never quote the file.
func Text(b []byte) ([]byte, error) {
	decoded := Decode(b)
	defer clear(decoded)
	converted := !bytes.HasSuffix(b, decoded)

	number := 0
	for line := range bytes.Lines(decoded) {
		number++
		replaced := converted && bytes.ContainsRune(line, utf8.RuneError)
		if replaced || !utf8.Valid(line) || bytes.ContainsRune(line, 0) {
			return nil, fmt.Errorf("line %d: %w", number, ErrNotText)
		}
	}

	text := bytes.ReplaceAll(decoded, []byte("\r\n"), []byte("\n"))
	defer clear(text)
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n")), nil
}
