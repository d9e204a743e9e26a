package send

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"unicode"

	"github.com/keyferry/keyferry/identity"
)

// maxSecret leaves room for long bearer tokens.
const maxSecret = 16 << 10

// secrets are read for each delivery, so that their files can be replaced at any time.
type secrets struct{ url, password, token, signing string }

// A file is a setting that names one.
type file struct{ setting, path string }

func (t Target) secretFiles() []file {
	return []file{{"url_file", t.URLFile}, {"password_file", t.PasswordFile}, {"token_file", t.TokenFile}, {"signing_file", t.SigningFile}}
}

func (t Target) secrets() (secrets, error) {
	var s secrets
	into := []*string{&s.url, &s.password, &s.token, &s.signing}
	for i, f := range t.secretFiles() {
		if f.path == "" {
			continue
		}
		var err error
		if *into[i], err = readSecret(f.path); err != nil {
			return secrets{}, fmt.Errorf("%s: %w", f.setting, err)
		}
	}
	return s, nil
}

// readSecret returns the only line of a file. Its group may read it: that is how root shares a file with the
// daemon, and what the mode of a systemd credential looks like.
func readSecret(path string) (string, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe would wait forever
	if errors.Is(err, fs.ErrPermission) {
		return "", fmt.Errorf("the daemon may not read %s: give it and its directory the daemon's group, and the file mode 0640", path)
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return "", err
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a regular file", path)
	case info.Mode().Perm()&0o006 != 0:
		return "", fmt.Errorf("all users have access to %s: give it the daemon's group and mode 0640", path)
	case info.Size() > maxSecret:
		return "", fmt.Errorf("%s is too large: it must contain only the secret", path)
	}
	b, err := io.ReadAll(io.LimitReader(f, maxSecret))
	if err != nil {
		return "", err
	}
	if b, err = identity.Text(b); err != nil {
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
