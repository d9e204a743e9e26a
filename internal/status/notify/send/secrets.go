package send

import (
	"fmt"

	"github.com/keyferry/keyferry/internal/sys/files"
)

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
		if *into[i], err = files.ReadSecretLine(f.path, files.RefusePublic); err != nil {
			return secrets{}, fmt.Errorf("%s: %w", f.setting, err)
		}
	}
	return s, nil
}
