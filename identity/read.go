package identity

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pemtext"
)

// PEM labels of the objects that can be requested (RFC 7468).
const (
	typeCertificate = "CERTIFICATE"
	typeRequest     = "CERTIFICATE REQUEST"
	typePrivateKey  = "PRIVATE KEY"
	typePublicKey   = "PUBLIC KEY"
	typeCRL         = "X509 CRL"
)

var errEmpty = errors.New("the file is empty")

// ErrPKCS12 means that a file is in PKCS #12, which this package does not open.
var ErrPKCS12 = errors.New("this is a PKCS #12 file, which contains a private key: export only the certificate")

// Certificates parses the certificates in a file: PEM with text around it, DER or PKCS #7. It returns each before its
// issuer. A file with a private key is refused, so that users do not get used to sending one.
func Certificates(b []byte) ([]*x509.Certificate, error) {
	found, err := objectsOfType(typeCertificate, b)
	if err != nil {
		return nil, err
	}
	var all []*x509.Certificate
	for _, der := range found {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, fmt.Errorf("the certificate cannot be read: %w", err)
		}
		all = append(all, c)
	}
	return issuersLast(all), nil
}

// CertificatesDER is Certificates without reading or ordering them, so it also finds those that crypto/x509 refuses.
func CertificatesDER(b []byte) ([][]byte, error) { return objectsOfType(typeCertificate, b) }

// PEM converts a file to the plain PEM that crypto/tls reads, keys included. A file in an unknown format is returned unchanged.
func PEM(b []byte) []byte {
	found, _ := Objects(b)
	if len(found) == 0 {
		return b
	}
	var out bytes.Buffer
	for _, o := range found {
		if err := pem.Encode(&out, o); err != nil {
			return b
		}
	}
	return out.Bytes()
}

// objectsOfType returns the objects of one kind in a file. It ignores requests, lists and parameters, and refuses private keys.
func objectsOfType(want string, b []byte) ([][]byte, error) {
	found, err := Objects(b)
	if err != nil {
		return nil, err
	}

	var list [][]byte
	key := false
	other := ""
	for _, o := range found {
		switch {
		case o.Type == want:
			list = append(list, o.Bytes)
		case strings.HasSuffix(o.Type, typePrivateKey):
			key = true
		default:
			other = o.Type
		}
	}

	needed := "a " + strings.ToLower(want)
	switch {
	case key && len(list) > 0:
		return nil, fmt.Errorf("the file also contains a private key: use a copy with %s only", needed)
	case key:
		return nil, fmt.Errorf("this is a private key, but %s is needed: leave the key where it is", needed)
	case len(list) > 0:
		return list, nil
	case other != "":
		return nil, fmt.Errorf("this is %s, but %s is needed%s", kindName(other), needed, remedies[other])
	}

	return nil, fmt.Errorf("this is not a %s in PEM, DER or PKCS #7", strings.ToLower(want))
}

// remedies has the advice for a file of another kind.
var remedies = map[string]string{
	typeRequest:     ": use the file that you got back when the request was signed",
	typeCertificate: ": use the file that was created to be signed (.csr)",
}

func kindName(kind string) string {
	switch kind {
	case typeRequest, typeCertificate, typePublicKey:
		return "a " + strings.ToLower(kind)
	case typeCRL:
		return "a revocation list"
	}
	return fmt.Sprintf("a %q", kind)
}

// Objects returns the objects in a file, labeled by their content. With an error, it also returns those that it could read.
func Objects(b []byte) (list []*pem.Block, err error) {
	sections, err := certs.Sections(b)
	for _, section := range sections {
		found, failed := parseSection(section)
		list = append(list, found...)
		err = cmp.Or(err, failed)
	}
	return list, err
}

func parseSection(b []byte) ([]*pem.Block, error) {
	if certs.IsBinary(b) {
		return parseDER(b)
	}

	blocks, err := pemtext.Decode(b)
	if len(blocks) == 0 && err == nil {
		return parseBase64(files.Decode(b))
	}

	var list []*pem.Block
	var errs []error
	for _, block := range blocks {
		found, err := classify(&block.Block)
		list = append(list, found...)
		errs = append(errs, err)
	}
	return list, errors.Join(append(errs, err)...)
}

// foreignFormats lists the formats that users mistake for certificates, by their first bytes.
var foreignFormats = []struct{ begins, says string }{
	{"\xfe\xed\xfe\xed", "this is a Java keystore: export only the certificate, with \"keytool -exportcert\""},
	{"PK\x03\x04", "this is a ZIP archive: extract the certificate from it"},
	{"<", "this is a web page or XML, not a certificate: download the file again"},
}

// parseBase64 parses text that has no "-----BEGIN", which can only be DER in base64.
func parseBase64(text []byte) ([]*pem.Block, error) {
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return nil, errEmpty
	}

	for _, f := range foreignFormats {
		if bytes.HasPrefix(text, []byte(f.begins)) {
			return nil, errors.New(f.says)
		}
	}

	der, ok := pemtext.Base64(string(text))
	if !ok || !certs.IsBinary(der) {
		return nil, nil
	}
	return Objects(der)
}

func parseDER(b []byte) ([]*pem.Block, error) {
	if _, _, ok := certs.NextBER(b); !ok {
		return nil, errors.New("the file is damaged or cut off: copy it again, as a binary file")
	}
	return classify(&pem.Block{Bytes: b})
}
