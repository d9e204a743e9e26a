package keywrap

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"golang.org/x/text/encoding/unicode"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func armored(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func utf16(text string) string {
	return must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text))
}

func TestDecode(t *testing.T) {
	wrapped := bytes.Repeat([]byte{0xff, 0xfe, 0xfb, '\n'}, 106) // it begins like UTF-16, and ends like a line
	text := base64.StdEncoding.EncodeToString(wrapped)
	for name, file := range map[string]string{
		"raw":         string(wrapped),
		"base64":      text + "\n",
		"lines":       "\ufeff" + text[:64] + "\r\n" + text[64:] + "\r\n",
		"PEM":         "Schlüssel für Zürich\n" + armored("WRAPPED KEY", wrapped),
		"Latin-1":     "Schl\xfcssel\n" + armored("WRAPPED KEY", wrapped),
		"umlauts":     `{"data": {"keys": {"1": "` + text + `"}, "name": "Zürich"}}`,
		"hard space":  text + "\u00a0\n",
		"URL":         base64.RawURLEncoding.EncodeToString(wrapped),
		"quoted":      `"` + text + `"`,
		"hexadecimal": strings.ToUpper(hex.EncodeToString(wrapped)),
		"PowerShell":  utf16(text + "\r\n"),
		"Azure":       string(BYOK(wrapped, "https://vault.example/keys/kek/1")),
		"CloudHSM":    `{"error_code": 0, "data": {"wrapped_key_data": "` + text + `"}}`,
		"OpenBao":     `{"data": {"keys": {"1": "` + text + `"}, "name": "ca"}}`,
	} {
		if got, err := Decode([]byte(file)); err != nil || !bytes.Equal(got, wrapped) {
			t.Errorf("%s: %x, %v", name, got, err)
		}
	}

	private := must(x509.MarshalPKCS8PrivateKey(must(rsa.GenerateKey(rand.Reader, 1024))))
	for file, says := range map[string]string{
		"":                          "empty",
		"the key is: " + text + ".": "neither base64 nor",
		"“" + text + "”":            "neither base64 nor",
		"Schl\xfcssel: " + text:     "convert it to UTF-8",
		utf16(text)[2:]:             "convert it to UTF-8",
		utf16(armored("PRIVATE KEY", private))[2:]:         "convert it to UTF-8",
		strings.Repeat(armored("WRAPPED KEY", wrapped), 2): "2 wrapped keys",
		string(wrapped[:32]):                               "only 32 bytes",
		string(private):                                    "key file",
		hex.EncodeToString(private):                        "key file",
		armored("PRIVATE KEY", private):                    "key file",
		`{"kty": "RSA", "d": "AQAB"}`:                      "0 wrapped keys",
		strings.Repeat("AAAA", MaxFile/2):                  "more than 64 KiB",
	} {
		if _, err := Decode([]byte(file)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%.20q: %v, want %q", file, err, says)
		}
	}
}

func TestParseRecipient(t *testing.T) {
	key := must(rsa.GenerateKey(rand.Reader, 2048))
	ec := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	spki := must(x509.MarshalPKIXPublicKey(key.Public()))
	root := &x509.Certificate{Subject: pkix.Name{CommonName: "root"}}
	rootPEM := armored("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, root, root, ec.Public(), ec)))
	leaf := must(x509.CreateCertificate(rand.Reader, &x509.Certificate{Subject: pkix.Name{CommonName: "leaf"}}, root, key.Public(), ec))

	for name, file := range map[string]string{
		"DER":                  string(spki),
		"PEM":                  "a comment\n" + armored("PUBLIC KEY", spki),
		"PKCS #1":              armored("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(&key.PublicKey)),
		"base64":               base64.StdEncoding.EncodeToString(spki) + "\n",
		"PowerShell":           utf16(armored("PUBLIC KEY", spki)),
		"hexadecimal":          hex.EncodeToString(spki),
		"joined lines":         strings.ReplaceAll(armored("PUBLIC KEY", spki), "\n", " "),
		"a JSON string":        strconv.Quote(armored("PUBLIC KEY", spki)),
		"with its certificate": armored("CERTIFICATE", leaf) + armored("PUBLIC KEY", spki),
		"certificate":          armored("CERTIFICATE", leaf),
		"certificate in DER":   string(leaf),
	} {
		if got, err := ParseRecipient([]byte(file)); err != nil || !bytes.Equal(got.DER, spki) || got.Bits != 2048 || got.Fingerprint != Fingerprint(spki) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}

	chain := rootPEM + armored("CERTIFICATE", leaf)
	if got, err := ParsePublic([]byte(chain)); err != nil || !bytes.Equal(got.DER, spki) || len(got.Certificates) != 2 {
		t.Errorf("a chain that begins with its root: %v", err)
	}

	private := must(x509.MarshalPKCS8PrivateKey(key))
	public := func(k *rsa.PublicKey) string { return string(x509.MarshalPKCS1PublicKey(k)) }
	for file, says := range map[string]string{
		"":                                       "no public key",
		chain:                                    "several certificates",
		rootPEM:                                  "no RSA key",
		string(private):                          "private key",
		armored("PRIVATE KEY", private):          "private key",
		string(x509.MarshalPKCS1PrivateKey(key)): "private key",
		string(must(x509.MarshalECPrivateKey(ec))):                  "private key",
		armored("PUBLIC KEY", spki)[:200]:                           "cut off",
		armored("PUBLIC KEY", spki[:200]):                           "cut off",
		rootPEM + armored("PUBLIC KEY", spki):                       "more than one key",
		public(&rsa.PublicKey{N: key.N, E: 3}):                      "weak",
		public(&must(rsa.GenerateKey(rand.Reader, 1024)).PublicKey): "1024 bits",
		strings.Repeat(armored("PUBLIC KEY", spki), 2):              "more than one key",
	} {
		if _, err := ParseRecipient([]byte(file)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%.30q: %v, want %q", file, err, says)
		}
	}
}

// Each form in which OpenSSL writes an EC key gives the same key.
func TestFormsOfECKey(t *testing.T) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	want := must(x509.MarshalPKIXPublicKey(key.Public()))
	private := armored("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key)))
	openssl := func(args string) string {
		c := exec.CommandContext(t.Context(), hsmtest.Tool(t, "openssl"), strings.Fields(args)...)
		c.Stdin = strings.NewReader(private)
		return string(must(c.Output()))
	}

	for name, file := range map[string]string{
		"compressed":                openssl("ec -pubout -conv_form compressed"),
		"compressed, in DER":        openssl("ec -pubout -conv_form compressed -outform DER"),
		"explicit parameters":       openssl("ec -pubout -param_enc explicit"),
		"after its curve":           openssl("ecparam -name prime256v1") + openssl("ec -pubout"),
		"after explicit parameters": openssl("ecparam -name prime256v1 -param_enc explicit") + openssl("ec -pubout"),
	} {
		if got, err := ParsePublic([]byte(file)); err != nil || !bytes.Equal(got.DER, want) {
			t.Errorf("%s: %x, %v", name, got.DER, err)
		}
	}
}

func TestParseValues(t *testing.T) {
	for _, text := range []string{"3f9a0c", "0x3F9A0C", "3F:9A:0C", " 3f 9a 0c\n"} {
		if got, err := ParseCheckValue(text); err != nil || !slices.Equal(got, []byte{0x3f, 0x9a, 0x0c}) {
			t.Errorf("%q: %x, %v", text, got, err)
		}
	}
	transit := "vault:v12:" + strings.Repeat("A", 59) + "="
	for _, text := range []string{transit, `"` + transit + "\"\r\n"} {
		if got, err := ParseCheckValue(text); err != nil || !slices.Equal(got, make([]byte, 44)) {
			t.Errorf("%q: %x, %v", text, got, err)
		}
	}
	for _, text := range []string{"3f9a", "3f9a0", "check!", "vault:", "vault:v1:AAAA", transit[:40], strings.Repeat("ab", 44), strings.Repeat("ab", 32)} {
		if _, err := ParseCheckValue(text); err == nil {
			t.Errorf("%q is taken as a check value", text)
		}
	}

	for name, want := range map[string]crypto.Hash{"": 0, "sha1": crypto.SHA1, "SHA-256": crypto.SHA256, "SHA_512": crypto.SHA512, "md5": 0} {
		if got, err := ParseHash(name); got != want || (err != nil) != (name == "md5") {
			t.Errorf("%q: %v, %v", name, got, err)
		}
	}
}
