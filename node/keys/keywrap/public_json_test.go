package keywrap

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// Each form of one key has the fingerprint that approvers see, and each other file is refused with its cause.
func TestRecipientInJSON(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		t.Fatal(err)
	}

	inPEM := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
	members := func(modulus []byte, exponent string) string {
		return fmt.Sprintf(`"kty": "RSA", "n": %q, "e": %q`, base64.RawURLEncoding.EncodeToString(modulus), exponent)
	}
	good := members(key.N.Bytes(), "AQAB")
	for name, file := range map[string]string{
		"DER":     string(der),
		"PEM":     inPEM,
		"JWK":     "\ufeff {" + good + "}",
		"JWK set": `{"keys": [{` + good + `}]}`,
		"AWS":     fmt.Sprintf(`{"KeyId": "arn", "ImportToken": "AQ==", "PublicKey": %q}`, base64.StdEncoding.EncodeToString(der)),
		"Google":  fmt.Sprintf(`{"state": "ACTIVE", "publicKey": {"pem": %q}}`, inPEM),
		"Azure":   fmt.Sprintf(`{"key": {"kty": "RSA-HSM", "d": null, "n": %q, "e": "AQAB"}}`, base64.StdEncoding.EncodeToString(key.N.Bytes())),
		"OpenBao": fmt.Sprintf(`{"data": {"public_key": %q}}`, inPEM),

		"any member":     fmt.Sprintf(`{"public_key": %q, "comment": "for the backups of the payment system"}`, inPEM),
		"a JWK's member": fmt.Sprintf(`{"key": %q}`, inPEM),
		"nested":         fmt.Sprintf(`{"publicKey": {"value": %q}}`, inPEM),
		".NET":           strings.ReplaceAll(fmt.Sprintf(`{"pem": %q}`, inPEM), "+", `\u002B`),
	} {
		if r, err := ParseRecipient([]byte(file)); err != nil || r.Fingerprint != model.RecipientFingerprint(der) {
			t.Errorf("%s: fingerprint %q, %v", name, r.Fingerprint, err)
		}
	}

	short := append([]byte{0x80}, key.N.Bytes()[129:]...)
	for _, c := range []struct{ file, says string }{
		{"{" + good + `, "d": "AQ"}`, "private key"},
		{fmt.Sprintf(`{"pem": %q}`, strings.ReplaceAll(inPEM, "PUBLIC", "PRIVATE")), "private key"},
		{fmt.Sprintf(`{"a": %q, "b": %[1]q}`, inPEM), "more than one key"},
		{`{"keys": [{` + good + `}, {` + good + `}]}`, "several keys"},
		{"{" + members(short, "AQAB") + "}", "1024 bits"},
		{"{" + members(key.N.Bytes(), "Aw") + "}", "weak"},
		{"{" + members(key.N.Bytes(), "AQAAAAAAAQAB") + "}", "no RSA public key"},
		{`{"kty": "EC", "crv": "P-256", "x": "AQ", "y": "AQ"}`, "no RSA public key"},
		{"{" + good, "no RSA public key"},
		{"", "no public key"},
	} {
		if _, err := ParseRecipient([]byte(c.file)); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%.40q: %v, want %q", c.file, err, c.says)
		}
	}
}
