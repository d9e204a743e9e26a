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

	"github.com/keyferry/keyferry/tools/explore/world"
)

// profiles are the kinds of certificates. One that is expiring has two days of ten years left. All but that for a server are for CAs.
var profiles = []string{"lasting", "expiring", "server"}

// issue returns a certificate for a key.
func issue(w *world.World, k *world.Key, public []byte, profile string) ([]byte, error) {
	der, _, err := issueChain(w, k, public, profile)
	return der, err
}

// issueChain also returns the certificate of the issuer, which is a new root.
func issueChain(w *world.World, k *world.Key, public []byte, profile string) (der []byte, issuer *x509.Certificate, err error) {
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	subject, other := x509.ParsePKIXPublicKey(public)
	if err := errors.Join(err, other); err != nil {
		return nil, nil, err
	}

	c := &x509.Certificate{Subject: pkix.Name{CommonName: fmt.Sprint(world.OutsideCA, " ", len(w.Expiring))},
		NotBefore: time.Now().AddDate(-10, 0, 0), NotAfter: time.Now().AddDate(10, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature}
	if der, err = x509.CreateCertificate(rand.Reader, c, c, signer.Public(), signer); err != nil {
		return nil, nil, err
	}
	if issuer, err = x509.ParseCertificate(der); err != nil {
		return nil, nil, err
	}

	c.Subject.CommonName = k.Stem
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
	w.Expiring[world.Digest(der)] = profile == "expiring"
	return der, issuer, err
}

func writePEM(w *world.World, name string, blocks ...pem.Block) (string, error) {
	var text []byte
	for _, b := range blocks {
		text = append(text, pem.EncodeToMemory(&b)...)
	}
	path := filepath.Join(w.Dir, name+".pem")
	return path, os.WriteFile(path, text, 0o600)
}
