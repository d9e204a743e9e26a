package webcert

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/pki/certs"
)

// Files are the paths of a certificate and its key. The zero value means that there is none.
type Files struct {
	Certificate string
	Key         string // empty: it is in the file of the certificate
}

func (f Files) keyPath() string { return cmp.Or(f.Key, f.Certificate) }

// An Error says why files cannot be used, and what to do about it.
type Error struct {
	Cause  string `json:"cause"`
	Remedy string `json:"remedy"` // whole sentences
}

func (e *Error) Error() string { return e.Cause + ". " + e.Remedy }

func refuse(remedy, format string, args ...any) *Error {
	return &Error{fmt.Sprintf(format, args...), remedy}
}

const (
	maxSize         = 1 << 20 // a bundle of all public roots has 220 kB
	maxCertificates = 500
)

// contents are the certificates and keys of both files. It does not matter which file has what.
type contents struct {
	certificates []*certs.Certificate
	keys         []crypto.Signer
}

func (f Files) read() (c contents, err *Error) {
	if err = c.add(f.Certificate); err == nil && f.keyPath() != f.Certificate {
		err = c.add(f.Key)
	}
	switch {
	case err != nil:
	case len(c.certificates) == 0:
		err = refuse("Set webconf.certificate to the file that the CA has issued, not to the request or the key.", "there is no certificate in %s", f.Certificate)
	case len(c.keys) == 0:
		err = refuse("Set webconf.key to the file with the private key.", "there is no private key in %s", f.keyPath())
	}
	return c, err
}

func (c *contents) add(path string) *Error {
	data, err := readFile(path)
	if err != nil {
		return unreadableError(path, err)
	}
	defer clear(data)

	if bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")) {
		return conversionError(path, "is a Java keystore", "keytool -importkeystore -srckeystore %s -destkeystore %s -deststoretype PKCS12", ".p12")
	}

	blocks, err := identity.Objects(data)
	if errors.Is(err, identity.ErrPKCS12) {
		return conversionError(path, "is a PKCS #12 file", "openssl pkcs12 -legacy -noenc -in %s -out %s", ".pem")
	} else if err != nil {
		return refuse("The file must be in PEM, DER or PKCS #7.", "%s cannot be used: %v", path, err)
	}

	for _, b := range blocks {
		switch {
		case strings.HasSuffix(b.Type, "CERTIFICATE"):
			cert, err := certs.Parse(bytes.Clone(b.Bytes)) // DER refers to data
			if err != nil {
				return refuse("Copy the file again.", "a certificate in %s is damaged", path)
			}
			if c.certificates = append(c.certificates, cert); len(c.certificates) > maxCertificates {
				return refuse("Keep only the certificate of WebConf and its issuers.", "there are more than %d certificates in %s", maxCertificates, path)
			}
		case strings.HasSuffix(b.Type, "PRIVATE KEY"):
			key, err := parseKey(path, b)
			if err != nil {
				return err
			}
			c.keys = append(c.keys, key)
		}
	}

	return nil
}

// readFile follows symbolic links at each call, and does not wait at a pipe.
func readFile(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	switch info, err := f.Stat(); {
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, errors.New("it is a directory")
	case !info.Mode().IsRegular():
		return nil, errors.New("it is not a regular file")
	case info.Size() > maxSize:
		return nil, fmt.Errorf("it is larger than %d MiB", maxSize>>20)
	}

	return io.ReadAll(io.LimitReader(f, maxSize))
}

func unreadableError(path string, err error) *Error {
	const checkPath = "Check webconf.certificate and webconf.key."
	switch {
	case errors.Is(err, fs.ErrPermission):
		name := strconv.Itoa(os.Geteuid())
		if u, err := user.LookupId(name); err == nil {
			name = u.Username
		}
		return refuse(fmt.Sprintf(`Give that user access to the file and the directories above it, or use a copy, `+
			`and repeat this after each renewal: "install -m 640 -g keyferry %s /etc/keyferry/".`, text.ShellWord(path)),
			"the user %s is not allowed to read %s", name, path)
	case errors.Is(err, fs.ErrNotExist):
		if target, err := os.Readlink(path); err == nil {
			return refuse(checkPath, "%s is a link to %s, which does not exist", path, target)
		}
		return refuse(checkPath, "%s does not exist", path)
	}

	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	return refuse(checkPath, "%s cannot be read: %v", path, err)
}

// parseKey goes by the content, because a file in DER has no label.
func parseKey(path string, b *pem.Block) (crypto.Signer, *Error) {
	defer clear(b.Bytes)
	if strings.HasPrefix(b.Type, "ENCRYPTED") || b.Headers["DEK-Info"] != "" {
		return nil, conversionError(path, "has a key that is encrypted with a password", "openssl pkey -in %s -out %s", ".plain")
	}
	if key, err := x509.ParsePKCS1PrivateKey(b.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(b.Bytes); err == nil {
		return key, nil
	}

	if key, err := x509.ParsePKCS8PrivateKey(b.Bytes); err == nil {
		if signer, ok := key.(crypto.Signer); ok {
			return signer, nil
		}
	}

	// The parsers' errors can quote the key.
	return nil, refuse("Copy the file again. "+usableKeys, "the key in %s is damaged or of an unsupported type", path)
}

// conversionError refuses a file, with a command that takes its path and the path of the result.
func conversionError(path, cause, command, extension string) *Error {
	command = fmt.Sprintf(command, text.ShellWord(path), text.ShellWord(path+extension))
	return refuse(fmt.Sprintf(`Convert it with "%s", and use the result instead.`, command), "%s %s", path, cause)
}
