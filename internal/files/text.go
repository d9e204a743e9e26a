package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotText is the error for bytes in another encoding, or for text that is damaged.
var ErrNotText = errors.New("the text is neither valid UTF-8 nor valid UTF-16 with a byte order mark: convert it to UTF-8")

func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// Decode returns a copy of b without its byte order mark. If the mark is that of UTF-16, it converts the rest to UTF-8. It checks
// nothing, so it is only for looking for something in a file. To use all of a file, call Text.
func Decode(b []byte) []byte {
	text, _, _ := transform.Bytes(decoder(), b) // it replaces invalid UTF-16, and does not fail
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

// TextReader is Decode for a file of any size. It also ends each line with one line feed, and drops empty lines at the end.
func TextReader(r io.Reader) io.Reader {
	return transform.NewReader(transform.NewReader(r, decoder()), &lineEnds{})
}

// lineEnds holds back line ends until it knows whether text follows them.
type lineEnds struct {
	held    int
	afterCR bool
	unended bool // the last line still needs its line feed
}

func (l *lineEnds) Reset() { *l = lineEnds{} }

func (l *lineEnds) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	for written < len(dst) {
		if read == len(src) {
			if atEOF && l.unended {
				l.unended = false
				written += copy(dst[written:], "\n")
			}
			return written, read, nil
		}

		c := src[read]
		switch {
		case c == '\n' && l.afterCR:
		case c == '\n', c == '\r':
			l.held++
		case l.held > 0:
			l.held--
			written += copy(dst[written:], "\n")
			continue
		default:
			l.unended = true
			dst[written] = c
			written++
		}

		l.afterCR = c == '\r'
		read++
	}
	return written, read, transform.ErrShortDst
}
