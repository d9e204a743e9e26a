package explore

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// profiles are the kinds of certificates. One that is expiring has two days of ten years left. All but that for a server are for CAs.
var profiles = []string{"lasting", "expiring", "server"}

// outsideCA begins the name of each issuer outside the cluster.
const outsideCA = "Outside CA"

// issue returns a certificate for a key.
func (w *world) issue(k *key, public []byte, profile string) ([]byte, error) {
	der, _, err := w.issueChain(k, public, profile)
	return der, err
}

// issueChain also returns the certificate of the issuer, which is a new root.
func (w *world) issueChain(k *key, public []byte, profile string) (der []byte, issuer *x509.Certificate, err error) {
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	subject, other := x509.ParsePKIXPublicKey(public)
	if err := errors.Join(err, other); err != nil {
		return nil, nil, err
	}

	c := &x509.Certificate{Subject: pkix.Name{CommonName: fmt.Sprint(outsideCA, " ", len(w.expiring))},
		NotBefore: time.Now().AddDate(-10, 0, 0), NotAfter: time.Now().AddDate(10, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature}
	if der, err = x509.CreateCertificate(rand.Reader, c, c, signer.Public(), signer); err != nil {
		return nil, nil, err
	}
	if issuer, err = x509.ParseCertificate(der); err != nil {
		return nil, nil, err
	}

	c.Subject.CommonName = k.stem
	switch profile {
	case "expiring":
		c.NotAfter = time.Now().AddDate(0, 0, 2)
	case "server":
		c.IsCA = false
		c.KeyUsage = x509.KeyUsageDigitalSignature
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		c.DNSNames = []string{"www.example.test"}
	}

	der, err = x509.CreateCertificate(rand.Reader, c, issuer, subject, signer)
	w.expiring[digest(der)] = profile == "expiring"
	return der, issuer, err
}

func (w *world) writePEM(name string, blocks ...pem.Block) (string, error) {
	var text []byte
	for _, b := range blocks {
		text = append(text, pem.EncodeToMemory(&b)...)
	}
	path := filepath.Join(w.dir, name+".pem")
	return path, os.WriteFile(path, text, 0o600)
}
