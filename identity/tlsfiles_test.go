package identity

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"
)

// TestTLSFiles: certificates that the configuration names are used however they are saved.
func TestTLSFiles(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	der, err := Start("sink", []string{"localhost"}, key, time.Now())
	if err != nil {
		t.Fatal(err)
	}

	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}

	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}

	file := func(b []byte) string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	text := EncodeCertificates(cert)
	keyText := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(text)
	if err != nil {
		t.Fatal(err)
	}

	want := x509.NewCertPool()
	want.AddCert(cert)
	for name, b := range map[string][]byte{
		"PEM":             text,
		"byte-order mark": append([]byte("\xef\xbb\xbf"), text...),
		"UTF-16":          wide,
		"DER":             der,
		"with its key":    append(keyText, text...),
	} {
		if pool, err := Authorities(file(b)); err != nil || !pool.Equal(want) {
			t.Errorf("authorities, %s: %v", name, err)
		}
		for _, k := range [][]byte{keyText, secret, append([]byte("\xef\xbb\xbf"), keyText...)} {
			if pair, err := KeyPair(file(b), file(k)); err != nil || !pair.Leaf.Equal(cert) {
				t.Errorf("certificate and key, %s: %v", name, err)
			}
		}
	}

	owner := newIssuer(t, time.Now())
	leaf := owner.identity(t, "node1", "1", key, time.Now())
	if pair, err := KeyPair(file(EncodeCertificates(owner.poc, leaf)), file(keyText)); err != nil || !pair.Leaf.Equal(leaf) || len(pair.Certificate) != 2 {
		t.Errorf("a chain that begins with the root: %v", err)
	}

	locked := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: secret})
	if _, err := KeyPair(file(text), file(locked)); err == nil || !strings.Contains(err.Error(), "has a passphrase") {
		t.Errorf("an encrypted key: %v", err)
	}
	if _, err := Authorities(file(keyText)); err == nil || !strings.Contains(err.Error(), "this is a private key, but a certificate is needed") {
		t.Errorf("a key as authority: %v", err)
	}
}
