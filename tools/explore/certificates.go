package explore

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// profiles are the kinds of certificates. One that is expiring has two days of ten years left. All but that for a server are for CAs.
var profiles = []string{"lasting", "expiring", "server"}

// An outsideRoot is a CA that the cluster does not have.
type outsideRoot struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func caTemplate(name string) *x509.Certificate {
	return &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().AddDate(-10, 0, 0), NotAfter: time.Now().AddDate(10, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature}
}

func newOutsideRoot(w *world.World) (root outsideRoot, err error) {
	if root.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return root, err
	}

	c := caTemplate(fmt.Sprint(world.OutsideCA, " ", len(w.Expiring)))
	der, err := x509.CreateCertificate(rand.Reader, c, c, root.key.Public(), root.key)
	if err != nil {
		return root, err
	}

	root.certificate, err = x509.ParseCertificate(der)
	return root, err
}

// issue returns a certificate for a key from a new root.
func issue(w *world.World, k *world.Key, public []byte, profile string) ([]byte, error) {
	root, err := newOutsideRoot(w)
	if err != nil {
		return nil, err
	}
	return root.issue(w, k, public, profile)
}

func (root outsideRoot) issue(w *world.World, k *world.Key, public []byte, profile string) ([]byte, error) {
	subject, err := x509.ParsePKIXPublicKey(public)
	if err != nil {
		return nil, err
	}

	c := caTemplate(k.Stem)
	switch profile {
	case "expiring":
		c.NotAfter = time.Now().AddDate(0, 0, 2)
	case "server":
		c.IsCA = false
		c.KeyUsage = x509.KeyUsageDigitalSignature
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		c.DNSNames = []string{"www.example.test"}
	}

	der, err := x509.CreateCertificate(rand.Reader, c, root.certificate, subject, root.key)
	w.Expiring[world.Digest(der)] = profile == "expiring"
	return der, err
}

func writePEM(w *world.World, name string, blocks ...pem.Block) (string, error) {
	var text []byte
	for _, b := range blocks {
		text = append(text, pem.EncodeToMemory(&b)...)
	}
	path := filepath.Join(w.Dir, name+".pem")
	return path, os.WriteFile(path, text, 0o600)
}
