package signatures

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"testing"
)

// ber encodes a constructed value with an indefinite length.
func ber(tag byte, parts ...[]byte) []byte {
	return slices.Concat([]byte{tag, 0x80}, slices.Concat(parts...), []byte{0, 0})
}

func short(tag byte, content []byte) []byte {
	return append([]byte{tag, byte(len(content))}, content...)
}

func pkcs7(signature []byte, unsigned ...[]byte) []byte {
	signer := ber(tagSequence, short(2, []byte{1}), ber(tagSequence), ber(tagSequence), short(tagOctetString, signature), slices.Concat(unsigned...))
	return ber(tagSequence, short(tagOID, oidSignedData), ber(0xa0, ber(tagSequence, short(2, []byte{1}), ber(tagSet), ber(tagSequence), ber(tagSet, signer))))
}

func TestForms(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := x509.ParseCertificate(certificate)
	if err != nil {
		t.Fatal(err)
	}

	der := parsed.Signature
	var pair struct{ R, S *big.Int }
	if _, err := asn1.Unmarshal(der, &pair); err != nil {
		t.Fatal(err)
	}

	raw := append(pair.R.FillBytes(make([]byte, 32)), pair.S.FillBytes(make([]byte, 32))...)
	negated := append(slices.Clone(raw[:32]), new(big.Int).Sub(key.Params().N, pair.S).FillBytes(make([]byte, 32))...)
	text := base64.StdEncoding.EncodeToString(der)
	nested := ber(tagUnsigned, ber(tagSequence, short(tagOID, oidNested), ber(tagSet, pkcs7(der))))
	wide := []byte("\xff\xfe")
	for _, b := range []byte(text + "\r\n") {
		wide = append(wide, b, 0)
	}

	for name, file := range map[string][]byte{
		"r and s":             raw,
		"DER":                 der,
		"the negative of s":   negated,
		"hexadecimal":         fmt.Appendf(nil, "0x%X\n", raw),
		"a dump":              fmt.Appendf(nil, "% x\n", der),
		"base64 in lines":     []byte(text[:40] + "\r\n" + text[40:] + "\r\n"),
		"UTF-16":              wide,
		"a response":          fmt.Appendf(nil, `{"signature": %q, "node": "node1"}`, text),
		"a JWS":               []byte("e30.e30." + base64.RawURLEncoding.EncodeToString(raw)),
		"a certificate":       certificate,
		"PEM after a comment": append([]byte("subject=Müller\n"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})...),
		"PKCS #7 in BER":      pkcs7(der),
		"with its header":     slices.Concat([]byte{1, 1, 0, 0}, winCertificate, pkcs7(der), []byte{0, 0, 0}),
		"nested":              pkcs7(bytes.Repeat([]byte{1}, 64), nested),
	} {
		found, err := Read(file)
		if err != nil || !slices.Contains(found[len(found)-1].Hashes, fmt.Sprintf("%x", sha256.Sum256(raw))) {
			t.Errorf("%s: %v, %v", name, found, err)
		}

		for size := range file {
			Read(file[:size]) // must not panic
		}
	}
}

func TestOtherFiles(t *testing.T) {
	for name, file := range map[string][]byte{
		"empty":         nil,
		"a digest":      fmt.Appendf(nil, "%x", sha256.Sum256(nil)),
		"a sentence":    bytes.Repeat([]byte("This is not a signature! "), 5),
		"a key":         pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: bytes.Repeat([]byte{1}, 91)}),
		"an executable": append([]byte("MZ"), make([]byte, 10_000)...),
		"deep nesting":  bytes.Repeat([]byte{tagSequence, 0x80}, 10_000),
	} {
		if found, err := Read(file); !errors.Is(err, ErrUnknown) {
			t.Errorf("%s: %v, %v", name, found, err)
		}
	}
}
