package secrets

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/keyferry/keyferry/internal/files"
	"golang.org/x/term"
)

// The byte order marks of UTF-16.
const (
	littleEndian = "\xff\xfe"
	bigEndian    = "\xfe\xff"
)

// A Reader reads lines from a terminal or a pipe. It reads nothing beyond the end of a line, so the rest is left for the next command of a
// shell. Each line may begin with a byte order mark, as in the output of cat for several files.
type Reader struct {
	in       io.Reader
	terminal *os.File // in, if that is a terminal
	peeked   []byte
	utf16    string // the mark of the last line's byte order, or empty for UTF-8
	marked   bool
}

// NewReader returns a Reader for in, or in itself if that is one.
func NewReader(in io.Reader) *Reader {
	if r, ok := in.(*Reader); ok {
		return r
	}

	r := &Reader{in: in}
	if f, ok := in.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		r.terminal = f
	}
	return r
}

// IsTerminal reports whether a person types the input.
func (r *Reader) IsTerminal() bool { return r.terminal != nil }

// SkippedMark reports whether a line has begun with the byte order mark of UTF-8.
func (r *Reader) SkippedMark() bool { return r.marked }

// Read returns the input as it is, without decoding it.
func (r *Reader) Read(b []byte) (int, error) {
	if len(r.peeked) == 0 {
		return r.in.Read(b)
	}

	n := copy(b, r.peeked)
	clear(r.peeked[:n])
	r.peeked = r.peeked[n:]
	return n, nil
}

// Secret reads one line. At a terminal, it first writes the prompt to out, and does not show what is typed.
func (r *Reader) Secret(out io.Writer, prompt string) ([]byte, error) {
	if r.IsTerminal() {
		show, err := r.Hide()
		if err != nil {
			return nil, err
		}
		defer show()

		fmt.Fprintf(out, "%s: ", prompt)
		defer fmt.Fprintln(out)
	}

	line, err := r.Line()
	if err == nil && bytes.ContainsAny(line, "\n\x00") { // a token would count it as a wrong PIN
		clear(line)
		return nil, ErrNotOneLine
	}
	return line, err
}

// Line returns the next line in UTF-8, without its end. The last line needs no end. After it, the error is io.EOF.
func (r *Reader) Line() ([]byte, error) {
	raw, err := r.rawLine()
	defer clear(raw)
	if err != nil && (len(raw) == 0 || !errors.Is(err, io.EOF)) {
		return nil, err
	}

	// Text in UTF-8 after text in UTF-16 decodes to other characters, and ends with half a line end.
	if r.utf16 != "" && err != nil && raw[len(raw)-1] == '\n' {
		return nil, errors.New("the input is cut off, or has both UTF-16 and UTF-8: give all of it in UTF-8")
	}

	r.marked = r.marked || bytes.HasPrefix(raw, []byte(byteOrderMark))
	line, err := r.decode(raw)
	return bytes.TrimRight(line, "\n"), err
}

// rawLine reads up to a line feed, and notes the encoding. A line without a sign of its own has the encoding of the one before it.
func (r *Reader) rawLine() ([]byte, error) {
	raw := make([]byte, 0, 1024) // so that growing leaves no copies of usual secrets
	for len(raw) < maxLine {
		raw = append(raw, 0)
		if _, err := io.ReadFull(r, raw[len(raw)-1:]); err != nil {
			return raw[:len(raw)-1], err
		}

		if len(raw) == 2 {
			r.detect(raw[0], raw[1])
		}
		if r.endsLine(raw) {
			return raw, nil
		}
	}

	return raw, fmt.Errorf("a line of the input is longer than %d KiB", maxLine>>10)
}

// detect finds the encoding from the first two bytes of a line.
func (r *Reader) detect(first, second byte) {
	switch start := string([]byte{first, second}); {
	case start == littleEndian, start == bigEndian:
		r.utf16 = start
	case start == byteOrderMark[:2]:
		r.utf16 = ""
	case r.utf16 != "":
	case first != 0 && second == 0:
		r.utf16 = littleEndian
	case first == 0 && second != 0:
		r.utf16 = bigEndian
	}
}

func (r *Reader) endsLine(raw []byte) bool {
	switch r.utf16 {
	case littleEndian:
		return len(raw)%2 == 0 && bytes.HasSuffix(raw, []byte("\n\x00"))
	case bigEndian:
		return len(raw)%2 == 0 && bytes.HasSuffix(raw, []byte("\x00\n"))
	}
	return raw[len(raw)-1] == '\n'
}

// decode converts bytes in the current encoding.
func (r *Reader) decode(raw []byte) ([]byte, error) {
	if bytes.HasPrefix(raw, []byte(r.utf16)) {
		return files.Text(raw)
	}

	marked := slices.Concat([]byte(r.utf16), raw)
	defer clear(marked)
	return files.Text(marked)
}

// Waiting returns the text that has arrived and was not read yet. Later calls of r still get it, but other programs do not.
func (r *Reader) Waiting() ([]byte, error) {
	if f, ok := r.in.(*os.File); !ok || hasInput(f, 0) {
		b := make([]byte, maxLine)
		n, err := r.in.Read(b)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		r.peeked = append(r.peeked, b[:n]...)
		clear(b)
	}

	return r.decode(r.peeked)
}
