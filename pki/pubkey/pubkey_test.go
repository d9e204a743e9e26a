package pubkey

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Keys that crypto/x509 knows have the same encoding there.
func TestStandard(t *testing.T) {
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}

	edPublic, edKey, _ := ed25519.GenerateKey(rand.Reader)
	message := []byte("a message")
	sum := sha256.Sum256(message)

	rsaSignature, _ := rsa.SignPKCS1v15(nil, rsaKey, crypto.SHA256, sum[:])
	for _, c := range []struct {
		typ       string
		public    any
		signature []byte
	}{{RSA, &rsaKey.PublicKey, rsaSignature}, {Ed25519, edPublic, ed25519.Sign(edKey, message)}} {
		der, err := x509.MarshalPKIXPublicKey(c.public)
		if err != nil {
			t.Fatal(err)
		}
		k, err := Parse(der)
		if err != nil || k.Type != c.typ || !k.Verify(message, c.signature) || k.Verify([]byte("another"), c.signature) {
			t.Errorf("%s: %+v, %v", c.typ, k, err)
		}
	}
}

// Every curve: a key made by Go's generic arithmetic signs, is read from each form of CKA_EC_PARAMS and CKA_EC_POINT, and
// keeps its encoding.
func TestCurves(t *testing.T) {
	message := []byte("a message")
	for _, name := range Curves() {
		c := curves[name]
		key, err := ecdsa.GenerateKey(c.Curve, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}

		size := (c.Params().BitSize + 7) / 8
		point := append([]byte{4}, append(key.X.FillBytes(make([]byte, size)), key.Y.FillBytes(make([]byte, size))...)...)
		wrapped, _ := asn1.Marshal(point)
		for _, p := range [][]byte{point, wrapped} {
			k, err := NewEC(Params(name), p)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}

			again, err := Parse(k.DER())
			if err != nil || again.Curve != name {
				t.Fatalf("%s: %+v, %v", name, again, err)
			}

			r, s, err := ecdsa.Sign(rand.Reader, key, k.Input(message))
			if err != nil {
				t.Fatal(err)
			}

			signature := append(r.FillBytes(make([]byte, size)), s.FillBytes(make([]byte, size))...)
			if !again.Verify(message, signature) || again.Verify([]byte("another"), signature) {
				t.Errorf("%s: signatures are not told apart", name)
			}
		}

		point[len(point)-1] ^= 1
		if _, err := NewEC(Params(name), point); err == nil {
			t.Errorf("%s: a point beside the curve is taken", name)
		}
	}
}

// What begins like an OCTET STRING may be a bare point: one in 256 does.
func TestBarePoint(t *testing.T) {
	for {
		key, err := ecdsa.GenerateKey(curves["P-256"].Curve, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		if point, _ := key.PublicKey.Bytes(); point[1] == 0x3f {
			k, err := NewEC(Params("P-256"), point)
			if err != nil || k.Curve != "P-256" {
				t.Errorf("%+v, %v", k, err)
			}
			return
		}
	}
}

// OpenSSL writes all parameters of a curve where it is asked to, and knows some by other names.
func TestParameters(t *testing.T) {
	openssl, err := exec.LookPath("openssl")
	if err != nil {
		t.Fatal("openssl is needed: make test installs it")
	}

	for name, called := range map[string]string{"P-224": "secp224r1", "P-256": "prime256v1", "P-384": "secp384r1", "P-521": "secp521r1",
		"secp256k1": "secp256k1", "brainpoolP256r1": "brainpoolP256r1", "brainpoolP384r1": "brainpoolP384r1", "brainpoolP512t1": "brainpoolP512t1"} {
		file := filepath.Join(t.TempDir(), "params")
		for _, form := range []string{"named_curve", "explicit"} {
			out, err := exec.CommandContext(t.Context(), openssl, "ecparam", "-name", called, "-param_enc", form, "-outform", "DER", "-out", file).CombinedOutput()
			if err != nil {
				t.Fatalf("%s: %v: %s", name, err, out)
			}
			if got := CurveOf(read(t, file)); got != name {
				t.Errorf("%s, %s: %q", name, form, got)
			}
		}
	}

	printable, _ := asn1.MarshalWithParams("secp256r1", "printable")
	if got := CurveOf(printable); got != "P-256" {
		t.Errorf("by name: %q", got)
	}
	if CurveOf(nil) != "" || CurveOf([]byte{5, 0}) != "" || CurveOf(oid(1, 2, 3)) != "" {
		t.Error("an unknown curve has a name")
	}
}

// An exponent of 33 bits, as libp11 asks for, and a second encoding of the same key.
func TestLargeExponent(t *testing.T) {
	e := new(big.Int).SetUint64(1<<32 + 1)
	one := big.NewInt(1)
	var key *rsa.PrivateKey
	var d *big.Int
	for d == nil { // one key in 300 has no such exponent
		var err error
		if key, err = rsa.GenerateKey(rand.Reader, 2048); err != nil {
			t.Fatal(err)
		}
		phi := new(big.Int).Mul(new(big.Int).Sub(key.Primes[0], one), new(big.Int).Sub(key.Primes[1], one))
		d = new(big.Int).ModInverse(e, phi)
	}

	k, err := NewRSA(key.N.Bytes(), e.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	if k, err = Parse(k.DER()); err != nil {
		t.Fatal(err)
	}

	message := []byte("a message")
	padded := append([]byte{0, 1}, make([]byte, 256-len(k.Input(message))-3)...)
	for i := 2; i < len(padded); i++ {
		padded[i] = 0xff
	}

	padded = append(append(padded, 0), k.Input(message)...)
	signature := new(big.Int).Exp(new(big.Int).SetBytes(padded), d, key.N).FillBytes(make([]byte, 256))
	if !k.Verify(message, signature) || k.Verify([]byte("another"), signature) {
		t.Error("signatures are not told apart")
	}
}

// A second encoding of a key would be a second fingerprint.
func TestOneForm(t *testing.T) {
	var s spki
	k, err := NewRSA(big.NewInt(1<<40+15).Bytes(), []byte{3})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := asn1.Unmarshal(k.DER(), &s); err != nil {
		t.Fatal(err)
	}

	s.Algorithm.Params = asn1.RawValue{}
	der, err := asn1.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Parse(der); !errors.Is(err, ErrForm) {
		t.Errorf("an RSA key without NULL parameters: %v", err)
	}
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
