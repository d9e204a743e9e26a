package keysync

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/syncpkg"
)

// A backup has a key and its chain under the ID 01. A program has since given another ID to the key alone.
func TestRestoreUnderAnotherIDAddsNoSecondCA(t *testing.T) {
	ofCA, signer, _ := ed25519.GenerateKey(nil)
	ofKey, _, _ := ed25519.GenerateKey(nil)
	k := syncpkg.Key{ID: "01"}
	k.Public, _ = x509.MarshalPKIXPublicKey(ofKey)

	for name, public := range map[string]ed25519.PublicKey{"CA": ofCA, "key": ofKey} {
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, signer)
		if err != nil {
			t.Fatal(err)
		}

		onToken := []hsm.Certificate{{ID: []byte{1}, DER: der}}
		if _, stored := placeOf(syncpkg.Certificate{DER: der}, k, []byte{2}, onToken); stored != (name == "CA") {
			t.Errorf("the certificate of the %s counts as stored: %t", name, stored)
		}
	}
}
