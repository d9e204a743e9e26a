package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxSecret leaves room for private keys and long bearer tokens.
const maxSecret = 64 << 10

// A Policy decides whether a secret is used although all users have access to its file. Access by the group is always
// accepted: root shares files with the daemon in this way, and systemd credentials have such a mode.
type Policy bool

const (
	RefusePublic Policy = false
	AllowPublic  Policy = true // for settings that have always accepted it; "serve --check" warns
)

// ReadSecret returns the contents of a regular file that is not empty. Errors name the file and never quote it.
func ReadSecret(path string, policy Policy) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe would block forever
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("the daemon may not read %s: give it and its directory the daemon's group, and the file mode 0640", path)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()

	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	case info.Mode().Perm()&0o006 != 0 && policy == RefusePublic:
		return nil, fmt.Errorf("all users have access to %s: give it the daemon's group and mode 0640", path)
	case info.Size() > maxSecret:
		return nil, fmt.Errorf("%s is too large: it must contain only the secret", path)
	case info.Size() == 0:
		return nil, fmt.Errorf("%s is empty", path)
	}

	return io.ReadAll(io.LimitReader(f, maxSecret))
}

// ReadSecretLine is ReadSecret for a file with one line of text. It returns that line without surrounding space.
func ReadSecretLine(path string, policy Policy) (string, error) {
	b, err := ReadSecret(path, policy)
	if err != nil {
		return "", err
	}
	if b, err = Text(b); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}

	secret := strings.TrimSpace(string(b))
	switch {
	case secret == "":
		return "", fmt.Errorf("%s is empty", path)
	case strings.ContainsFunc(secret, unicode.IsControl):
		return "", fmt.Errorf("%s must contain only the secret, as one line of text", path)
	}
	return secret, nil
}

// Text converts a text file to UTF-8 with line feeds and without a byte-order mark. Editors on Windows add such a mark, or write
// UTF-16, which is recognized by the mark or by the zero byte in its first character.
func Text(b []byte) ([]byte, error) {
	fallback := transform.Transformer(transform.Nop)
	if len(b) > 1 && (b[0] == 0) != (b[1] == 0) {
		order := encoding.LittleEndian
		if b[0] == 0 {
			order = encoding.BigEndian
		}
		fallback = encoding.UTF16(order, encoding.IgnoreBOM).NewDecoder()
	}

	text, _, err := transform.Bytes(encoding.BOMOverride(fallback), b)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(text, b) && bytes.ContainsRune(text, utf8.RuneError) {
		return nil, errors.New("the file is cut off, or its text is in two encodings: save it again as UTF-8")
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n")), nil
}
