// Package wraptest plays the other system in tests of wrapped keys, with the OpenSSL commands of the manual and nothing else.
package wraptest

import (
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

const oaep = `-pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:$HASH -pkeyopt rsa_mgf1_md:$HASH`

const wrap = `
openssl rand -out aes.bin 32
openssl pkeyutl -encrypt -pubin -inkey rsa -in aes.bin -out part1 ` + oaep + `
openssl enc -id-aes256-wrap-pad -iv A65959A6 -K "$(od -An -v -tx1 aes.bin | tr -d ' \n')" -in in -out part2
cat part1 part2 >out`

const unwrap = `
size=$(($(openssl pkey -in rsa -noout -text | sed -n '1s/.*(\([0-9]*\) bit.*/\1/p') / 8))
head -c $size in >part1
tail -c +$((size + 1)) in >part2
openssl pkeyutl -decrypt -inkey rsa -in part1 -out aes.bin ` + oaep + `
openssl enc -d -id-aes256-wrap-pad -iv A65959A6 -K "$(od -An -v -tx1 aes.bin | tr -d ' \n')" -in part2 -out out`

// Wrap wraps a key for an RSA public key in PEM or DER. key is PKCS #8 in DER, or the value of an AES key.
func Wrap(t testing.TB, public, key []byte, hash crypto.Hash) []byte {
	t.Helper()
	return run(t, wrap, public, key, hash)
}

// Unwrap opens a wrapped key with an RSA private key in PEM or DER.
func Unwrap(t testing.TB, private, file []byte, hash crypto.Hash) []byte {
	t.Helper()
	return run(t, unwrap, private, file, hash)
}

func run(t testing.TB, script string, rsa, in []byte, hash crypto.Hash) []byte {
	t.Helper()
	hsmtest.Tool(t, "openssl")
	dir := t.TempDir()
	for name, content := range map[string][]byte{"rsa": rsa, "in": in} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "HASH="+strings.ReplaceAll(hash.String(), "-", ""))
	if said, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("OpenSSL: %v\n%s", err, said)
	}

	out, err := os.ReadFile(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Encode returns a private key in PKCS #8, and its SubjectPublicKeyInfo.
func Encode(t testing.TB, key crypto.Signer) (private, public []byte) {
	t.Helper()
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err == nil {
		public, err = x509.MarshalPKIXPublicKey(key.Public())
	}
	if err != nil {
		t.Fatal(err)
	}
	return private, public
}

// NewEC returns a new P-256 key.
func NewEC(t testing.TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// NewAES returns a new AES key of size bytes, and its CKA_CHECK_VALUE in hexadecimal.
func NewAES(t testing.TB, size int) (key []byte, checkValue string) {
	t.Helper()
	key = make([]byte, size)
	rand.Read(key)
	encrypter, err := aes.NewCipher(key)
	if err != nil {
		t.Fatal(err)
	}

	block := make([]byte, aes.BlockSize)
	encrypter.Encrypt(block, block)
	return key, hex.EncodeToString(block[:3])
}

// TransitCiphertext encrypts a text as the transit engines of Vault and OpenBao do.
func TransitCiphertext(t testing.TB, key, text []byte) string {
	t.Helper()
	block, err := aes.NewCipher(key)
	if err != nil {
		t.Fatal(err)
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		t.Fatal(err)
	}
	return "vault:v1:" + base64.StdEncoding.EncodeToString(gcm.Seal(nil, nil, text, nil))
}
