package hsmtest

import (
	"crypto"
	"crypto/x509"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/testenv"
)

//go:embed testdata/cloudkms.c
var cloudKMSSource []byte

var cloudKMSLibrary = sync.OnceValues(func() ([]byte, error) { return compile(cloudKMSSource, "-lcrypto") })

// A KMSAlgorithm is a value of CKA_KMS_ALGORITHM. That of a key version in Cloud KMS never changes.
type KMSAlgorithm byte

// Some of the algorithms; testdata/cloudkms.c has all.
const (
	KMSP256          KMSAlgorithm = 12 // ECDSA with SHA-256
	KMSP384          KMSAlgorithm = 13 // ECDSA with SHA-384
	KMSRSA2048       KMSAlgorithm = 5  // PKCS #1 v1.5 with SHA-256
	KMSRSA4096SHA512 KMSAlgorithm = 16 // PKCS #1 v1.5
	KMSRSA2048PSS    KMSAlgorithm = 2  // with SHA-256
	KMSRSA2048Raw    KMSAlgorithm = 28 // PKCS #1 v1.5 with any digest
	KMSRSA2048OAEP   KMSAlgorithm = 8  // only decrypts
)

// A KeyRing is the service's side of the stand-in for Google Cloud KMS.
type KeyRing struct{ dir string }

// CloudKMS puts a stand-in for Google's PKCS#11 library into dir. It has one token, which takes any code. Nodes that get
// the same configuration see the same key ring. A test with it shows what Keyferry does under the rules in the library's
// source, not that the service behaves so.
func CloudKMS(t testing.TB, dir, label string) (hsm.Config, KeyRing) {
	t.Helper()
	Tool(t, "gcc")
	testenv.Extended(t)
	library(t, "the headers of OpenSSL (Debian package libssl-dev)", "/usr/include/openssl/x509.h")
	library(t, "the headers of PKCS#11 (Debian package libp11-kit-dev)", "/usr/include/p11-kit-1/p11-kit/pkcs11.h")
	ring := KeyRing{filepath.Join(dir, "ring")}
	cfg := hsm.Config{Name: "cloudkms", Path: filepath.Join(dir, "cloudkms.so"), Lock: filepath.Join(dir, "lock"),
		Env: map[string]string{"CLOUDKMS_RING": ring.dir, "CLOUDKMS_LABEL": label}}
	compiled, err := cloudKMSLibrary()
	if err = errors.Join(err, os.MkdirAll(ring.dir, 0o700), os.WriteFile(cfg.Path, compiled, 0o700)); err != nil {
		t.Fatal(err)
	}
	return cfg, ring
}

// KMSGenerateCerts in the module's environment is the setting generate_certs: each key without a certificate gets one,
// which differs at each start.
const KMSGenerateCerts = "CLOUDKMS_GENERATE_CERTS"

func (r KeyRing) file(name string, version int, ending string) string {
	return filepath.Join(r.dir, fmt.Sprintf("%s.%d.%s", name, version, ending))
}

// Add creates a key version, as Google's tools do, and returns its CKA_ID. A module that runs does not notice it.
func (r KeyRing) Add(t testing.TB, name string, version int, algorithm KMSAlgorithm, key crypto.Signer) []byte {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err = errors.Join(err, os.WriteFile(r.file(name, version, "key"), append([]byte{byte(algorithm)}, der...), 0o600)); err != nil {
		t.Fatal(err)
	}
	return fmt.Appendf(nil, "projects/stand-in/locations/global/keyRings/ring/cryptoKeys/%s/cryptoKeyVersions/%d", name, version)
}

// Certify adds the certificate of a key version to the library's setting certs, for modules that start later.
func (r KeyRing) Certify(t testing.TB, name string, version int, der []byte) {
	t.Helper()
	if err := os.WriteFile(r.file(name, version, "crt"), der, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Destroy destroys a key version, as Google's tools do. A module that runs still lists it, but cannot sign with it.
func (r KeyRing) Destroy(t testing.TB, name string, version int) {
	t.Helper()
	if err := os.Truncate(r.file(name, version, "key"), 0); err != nil {
		t.Fatal(err)
	}
}
