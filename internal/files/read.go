package files

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"unicode"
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
