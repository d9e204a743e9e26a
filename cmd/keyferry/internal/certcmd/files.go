package certcmd

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pki/pemtext"
	"github.com/spf13/cobra"
)

// publicFileFlag adds --file to a command that otherwise prints a certificate or a request.
func publicFileFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "file", "", "write it to this `file` instead of standard output")
}

// savePublic writes content that has no secret to a file. Without one, it writes to standard output, even with -o json.
func savePublic(a *base.App, file string, content []byte) error {
	if file == "" || file == "-" {
		a.Answered = true
		_, err := a.Stdout.Write(content)
		return err
	}

	out := a.Output(file)
	out.Mode = 0o644
	if err := files.SaveBytes(out, content); err != nil {
		return err
	}
	a.Result = base.SavedFile{File: file}
	return nil
}

// readCertificateFile reads a file or standard input, and refuses input that is too large for a certificate.
func readCertificateFile(path string) ([]byte, error) {
	return readPublicFile(path, "a file with certificates", 128<<10)
}

// readPublicFile reads a file of a kind that has no private key, or standard input.
func readPublicFile(path, kind string, most int) ([]byte, error) {
	b, err := files.Read(path, most, kind)
	if err != nil {
		return nil, err
	}

	// A private key must not reach the daemon, so neither does text that cannot be searched for one.
	if _, err := pemtext.Decode(b); errors.Is(err, files.ErrNotText) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if bytes.Contains(identity.PEM(b), []byte("PRIVATE KEY-----")) {
		err = fmt.Errorf("%s contains a private key: use a copy without it, or \"keyferry keys import\" to import the key", path)
	}
	return b, err
}
