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

// unitSize is the size of a code unit of UTF-16.
const unitSize = 2

// A Reader reads lines from a terminal or a pipe. It reads nothing beyond the end of a line, so the rest is left for the next command of a
// shell. Each line may begin with a byte order mark, as in the output of cat for several files.
type Reader struct {
	in       io.Reader
	terminal *os.File // in, if that is a terminal
	peeked   []byte
	mark     []byte // the byte order mark of the last line in UTF-16, which also holds for the next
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
		fmt.Fprintf(out, "%s: ", prompt)
		defer fmt.Fprintln(out)
		return r.HiddenLine()
	}

	line, err := r.Line()
	if bytes.ContainsRune(line, '\n') { // a token would count it as a wrong PIN
		clear(line)
		return nil, ErrNotOneLine
	}
	return line, err
}

// Line returns the next line in UTF-8, without its end. The last line needs no end. After it, the error is io.EOF.
func (r *Reader) Line() ([]byte, error) {
	raw, err := r.rawLine()
	defer clear(raw)
	switch {
	case err == nil:
	case len(raw) == 0, !errors.Is(err, io.EOF):
		return nil, err
	case raw[len(raw)-1] == '\n': // it did not end the line, so UTF-8 follows UTF-16
		return nil, files.ErrNotText
	}
	return r.text(raw)
}

// rawLine reads up to the end of a line.
func (r *Reader) rawLine() ([]byte, error) {
	raw := make([]byte, 0, 1024) // so that growing leaves no copies of usual secrets
	for len(raw) < maxLine {
		raw = append(raw, 0)
		if _, err := io.ReadFull(r, raw[len(raw)-1:]); err != nil {
			return raw[:len(raw)-1], err
		}

		if len(raw) == unitSize && isMark(raw) {
			r.mark = bytes.Clone(raw)
		}
		if r.endsLine(raw) {
			return raw, nil
		}
	}

	return raw, fmt.Errorf("a line of the input is longer than %d KiB", maxLine>>10)
}

// isMark reports whether a code unit is a byte order mark, which is the only one that decodes to nothing.
func isMark(unit []byte) bool { return len(files.Decode(unit)) == 0 }

func (r *Reader) endsLine(raw []byte) bool {
	if r.mark == nil {
		return raw[len(raw)-1] == '\n'
	}
	if len(raw)%unitSize != 0 {
		return false
	}

	last := raw[len(raw)-unitSize:]
	return string(files.Decode(slices.Concat(r.mark, last))) == "\n"
}

// text converts a part of the input, without the line ends after it.
func (r *Reader) text(raw []byte) ([]byte, error) {
	marked := slices.Concat(r.mark, bytes.TrimPrefix(raw, r.mark))
	defer clear(marked)

	text, err := files.Text(marked)
	if err != nil {
		return nil, files.ErrNotText // without its number of a line, which does not count the earlier ones
	}
	return bytes.TrimRight(text, "\n"), nil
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

	return r.text(r.peeked)
}
