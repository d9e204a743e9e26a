package certcmd

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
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
	if err := a.WriteWhole(file, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}, func(f *os.File) error { return f.Chmod(0o644) }); err != nil {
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
	in := io.Reader(os.Stdin)
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}

	b, err := io.ReadAll(io.LimitReader(in, int64(most)+1))
	if err == nil && len(b) > most {
		err = fmt.Errorf("%s is too large for %s: the limit is %d KiB", path, kind, most>>10)
	}
	if err == nil && bytes.Contains(identity.PEM(b), []byte("PRIVATE KEY-----")) { // a private key must not reach the daemon
		err = fmt.Errorf("%s contains a private key: use a copy without it, or \"keyferry keys import\" to import the key", path)
	}
	return b, err
}
