package hsmtest

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"math/big"
	"strings"
	"testing"

	"github.com/miekg/pkcs11"
)

// The stand-in has the rules of the library. Tests that pass with it would mean little otherwise.
func TestCloudKMSRules(t *testing.T) {
	cfg, ring := CloudKMS(t, t.TempDir(), "payroll")
	ec, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	rsaKey, _ := rsa.GenerateKey(rand.Reader, 2048)
	ecID := ring.Add(t, "root", 3, KMSP256, ec)
	plainID := ring.Add(t, "plain", 1, KMSRSA2048, rsaKey)
	pssID := ring.Add(t, "pss", 1, KMSRSA2048PSS, rsaKey)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	configured, _ := x509.CreateCertificate(rand.Reader, template, template, ec.Public(), ec)
	ring.Certify(t, "root", 3, configured)
	cfg.Env[KMSGenerateCerts] = "1"
	for name, value := range cfg.Env {
		t.Setenv(name, value)
	}

	var p program
	if err := p.open(order{Path: cfg.Path, Token: "payroll", Code: "anything"}); err != nil {
		t.Fatal(err)
	}
	defer p.ctx.Finalize()

	want := func(what string, err error, code pkcs11.Error) {
		t.Helper()
		if (code == pkcs11.CKR_OK && err != nil) || (code != pkcs11.CKR_OK && !errors.Is(err, code)) {
			t.Errorf("%s: %v, want %v", what, err, code)
		}
	}

	object := func(id []byte, class int) (found pkcs11.ObjectHandle) {
		p.eachOfClass(id, class, func(h pkcs11.ObjectHandle) error { found = h; return nil })
		return found
	}

	value := func(h pkcs11.ObjectHandle, kind uint) []byte {
		t.Helper()
		a, err := p.ctx.GetAttributeValue(p.session, h, Template{kind: nil}.attributes())
		if err != nil {
			t.Fatal(err)
		}
		return a[0].Value
	}

	by := func(number uint, parameter []byte) []*pkcs11.Mechanism {
		return []*pkcs11.Mechanism{pkcs11.NewMechanism(number, parameter)}
	}

	sign := func(id []byte, m []*pkcs11.Mechanism, data []byte) ([]byte, error) {
		if err := p.ctx.SignInit(p.session, m, object(id, pkcs11.CKO_PRIVATE_KEY)); err != nil {
			return nil, err
		}
		return p.ctx.Sign(p.session, data)
	}

	digest := sha256.Sum256([]byte("text"))
	signature, err := sign(ecID, by(pkcs11.CKM_ECDSA, nil), digest[:])
	if err != nil || !ecdsa.Verify(&ec.PublicKey, digest[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])) {
		t.Fatalf("ECDSA: %x, %v", signature, err)
	}

	want("verifying", errors.Join(p.ctx.VerifyInit(p.session, by(pkcs11.CKM_ECDSA_SHA256, nil), object(ecID, pkcs11.CKO_PUBLIC_KEY)),
		p.ctx.Verify(p.session, []byte("text"), signature)), pkcs11.CKR_OK)
	info := append([]byte("\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20"), digest[:]...)
	signature, err = sign(plainID, by(pkcs11.CKM_RSA_PKCS, nil), info)
	want("PKCS #1", errors.Join(err, rsa.VerifyPKCS1v15(&rsaKey.PublicKey, crypto.SHA256, digest[:], signature)), pkcs11.CKR_OK)
	pss := by(pkcs11.CKM_RSA_PKCS_PSS, pkcs11.NewPSSParams(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256, 32))
	signature, err = sign(pssID, pss, digest[:])
	want("PSS", errors.Join(err, rsa.VerifyPSS(&rsaKey.PublicKey, crypto.SHA256, digest[:], signature, nil)), pkcs11.CKR_OK)
	_, err = sign(ecID, by(pkcs11.CKM_ECDSA, nil), make([]byte, 48))
	want("another digest", err, pkcs11.CKR_DATA_LEN_RANGE)
	_, err = sign(plainID, by(pkcs11.CKM_RSA_PKCS, nil), digest[:])
	want("no DigestInfo", err, pkcs11.CKR_DATA_INVALID)
	_, err = sign(plainID, pss, digest[:])
	want("another padding", err, pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED)

	if !bytes.Equal(value(object(ecID, pkcs11.CKO_CERTIFICATE), pkcs11.CKA_VALUE), configured) {
		t.Error("the configured certificate is not shown")
	}
	if c, err := x509.ParseCertificate(value(object(pssID, pkcs11.CKO_CERTIFICATE), pkcs11.CKA_VALUE)); err != nil || !rsaKey.PublicKey.Equal(c.PublicKey) {
		t.Errorf("the generated certificate: %v", err)
	}

	const algorithm = 0x8001E101
	later := ring.Add(t, "later", 1, KMSP256, ec)
	if object(later, pkcs11.CKO_PRIVATE_KEY) != 0 {
		t.Error("another program's key is listed without a refresh")
	}

	generate := func(public, private Template) (pkcs11.ObjectHandle, pkcs11.ObjectHandle, error) {
		return p.ctx.GenerateKeyPair(p.session, by(pkcs11.CKM_EC_KEY_PAIR_GEN, nil), public.attributes(), private.attributes())
	}

	good := Template{pkcs11.CKA_LABEL: "new_key-1", algorithm: 13}
	for what, c := range map[string]struct {
		public, private Template
		code            pkcs11.Error
	}{
		"a public template": {Template{pkcs11.CKA_VERIFY: true}, good, pkcs11.CKR_TEMPLATE_INCONSISTENT},
		"a session key":     {nil, Template{pkcs11.CKA_LABEL: "a", algorithm: 13, pkcs11.CKA_TOKEN: false}, pkcs11.CKR_TEMPLATE_INCONSISTENT},
		"no algorithm":      {nil, Template{pkcs11.CKA_LABEL: "a"}, pkcs11.CKR_TEMPLATE_INCOMPLETE},
		"another algorithm": {nil, Template{pkcs11.CKA_LABEL: "a", algorithm: 5}, pkcs11.CKR_TEMPLATE_INCONSISTENT},
		"a space":           {nil, Template{pkcs11.CKA_LABEL: "a b", algorithm: 13}, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID},
		"a long label":      {nil, Template{pkcs11.CKA_LABEL: strings.Repeat("a", 64), algorithm: 13}, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID},
	} {
		_, _, err := generate(c.public, c.private)
		want(what, err, c.code)
	}

	public, private, err := generate(nil, good)
	if err != nil {
		t.Fatal(err)
	}

	id := value(private, pkcs11.CKA_ID)
	if !bytes.HasSuffix(id, []byte("/cryptoKeys/new_key-1/cryptoKeyVersions/1")) || value(private, pkcs11.CKA_EXTRACTABLE)[0] != 0 {
		t.Errorf("the new key: %s", id)
	}

	_, err = p.ctx.CreateObject(p.session, Template{pkcs11.CKA_CLASS: pkcs11.CKO_DATA}.attributes())
	want("creating an object", err, pkcs11.CKR_FUNCTION_NOT_SUPPORTED)
	want("renaming", p.ctx.SetAttributeValue(p.session, private, good.attributes()), pkcs11.CKR_FUNCTION_NOT_SUPPORTED)
	want("destroying a public key", p.ctx.DestroyObject(p.session, public), pkcs11.CKR_ACTION_PROHIBITED)
	want("destroying", p.ctx.DestroyObject(p.session, private), pkcs11.CKR_OK)
	if object(id, pkcs11.CKO_PUBLIC_KEY) != 0 {
		t.Error("the public key has stayed")
	}

	_, _, err = generate(nil, good)
	want("the name of a destroyed key", err, pkcs11.CKR_ARGUMENTS_BAD)
	ring.Destroy(t, "root", 3)
	_, err = sign(ecID, by(pkcs11.CKM_ECDSA, nil), digest[:])
	want("a key that was destroyed elsewhere", err, pkcs11.CKR_DEVICE_ERROR)
}
