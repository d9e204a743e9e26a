package base

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"net/http"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
)

// SendCSR sends a certificate request as a file.
func (c *Call) SendCSR(name string, r *x509.CertificateRequest) error {
	httpserve.Attach(c, name+".csr")
	return c.Blob(http.StatusOK, "application/x-pem-file", identity.EncodeRequest(r))
}

// RequestFingerprint is the SHA-256 of the key in a request, as people compare it.
func RequestFingerprint(r *x509.CertificateRequest) string {
	return text.Grouped(fmt.Sprintf("%x", sha256.Sum256(r.RawSubjectPublicKeyInfo)))
}
