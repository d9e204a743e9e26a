// Package secrets reads passwords, passphrases and PINs from terminals, pipes, files and forms, as editors and shells write them.
//
// A secret is one line of text, as files.Text reads it. Its line end is not part of it. Nothing else is changed, because a token counts
// each wrong PIN. Passwords and passphrases, which the program checks itself, also match in other Unicode forms: see Canonical and Forms.
package secrets

import (
	"bytes"
	"errors"
	"fmt"
	"unicode"

	"github.com/keyferry/keyferry/internal/files"
)

// maxLine leaves room for long bearer tokens.
const maxLine = 64 << 10

// ErrNotOneLine reports text that cannot be a secret.
var ErrNotOneLine = errors.New("it must be one line of text")

// Decode returns the secret in a field of a form or request. Bytes that are not text are returned as they are.
func Decode(raw []byte) []byte {
	text, err := files.Text(raw)
	if err != nil {
		return bytes.Clone(raw)
	}
	return bytes.TrimRight(text, "\n")
}

// ReadFile returns the one line in a file or a pipe, without the empty lines around it. The caller decides whether its spaces count.
func ReadFile(path string) ([]byte, error) {
	raw, err := files.Read(path, maxLine, "a secret")
	if err != nil {
		return nil, err
	}
	defer clear(raw)

	text, err := files.Text(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	var found [][]byte
	for line := range bytes.SplitSeq(text, []byte("\n")) {
		if len(bytes.TrimSpace(line)) > 0 {
			found = append(found, line)
		}
	}

	if len(found) != 1 || bytes.ContainsFunc(bytes.TrimSpace(found[0]), unicode.IsControl) {
		clear(text)
		return nil, fmt.Errorf("%s: %w", path, ErrNotOneLine)
	}
	return found[0], nil
}
