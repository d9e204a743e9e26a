// A signature is verified with the certificate that its node had at that time. An export of the audit log lists all of those, so it serves
// also after a node has renewed its certificate or replaced its key.

package keycmd

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// readIdentities returns the identity certificate in a file, or those in the header of an exported audit log.
func readIdentities(path string) ([]*x509.Certificate, error) {
	if list, err := auditSigners(path); err != nil || len(list) > 0 {
		return list, err
	}

	chain, err := base.ReadCertificates(path)
	if err != nil {
		return nil, err
	}
	return chain[:1], nil
}

// auditSigners returns no certificates for any other file than an export. The export is not verified: each certificate is, when it is used.
func auditSigners(path string) (list []*x509.Certificate, err error) {
	const maxHeader = 16 << 20

	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return nil, nil
	}

	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	var first struct {
		Header struct {
			Signers []struct{ Identity []byte }
		}
	}
	if json.NewDecoder(files.TextReader(io.LimitReader(f, maxHeader))).Decode(&first) != nil {
		return nil, nil
	}

	for _, signer := range first.Header.Signers {
		cert, err := x509.ParseCertificate(signer.Identity)
		if err != nil {
			return nil, fmt.Errorf("a certificate in %s: %w", path, err)
		}
		list = append(list, cert)
	}
	return list, nil
}

// verifyWithAny returns the verdict with the identity certificate that fits best.
func verifyWithAny(f io.Reader, owner *x509.Certificate, identities []*x509.Certificate) (*keysync.FileVerdict, error) {
	if len(identities) == 1 {
		return keysync.VerifyFile(f, owner, identities[0], time.Now())
	}

	content, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}

	var best *keysync.FileVerdict
	for _, cert := range identities {
		v, err := keysync.VerifyFile(bytes.NewReader(content), owner, cert, time.Now())
		if err != nil || v.Good() {
			return v, err
		}
		if best == nil || v.Node == cert.Subject.CommonName {
			best = v
		}
	}
	return best, nil
}
