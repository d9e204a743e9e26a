// Package signatures finds the signatures in a file, and computes the hashes under which the audit log may have recorded them.
// It verifies nothing.
package signatures

import (
	"bytes"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/asn1"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pki/pemtext"
)

// MaxFile is the size of the largest file, which is enough for a CRL with half a million entries.
const MaxFile = 32 << 20

// The sizes of bare signatures, from ECDSA on P-192 to ML-DSA-87.
const (
	minSize = 48
	maxSize = 4627
)

// A Signature is one signature of a file.
type Signature struct {
	What   string   // such as "a PKCS #7 signature"
	Hashes []string // the SHA-256 of each form in which an HSM may have returned it, in hexadecimal
}

// ErrUnknown is the error for a file without a signature that can be read.
var ErrUnknown = fmt.Errorf("it is neither a signature of %d to %d bytes, nor a certificate, CRL, certificate request, PKCS #7 signature or JWS, "+
	"in binary, hexadecimal, base64 or PEM, nor a signed JAR. Extract the signature from another signed file first, as with \"osslsigncode extract-signature\"", minSize, maxSize)

// Read returns the signatures in a file: at least one, or an error.
func Read(file []byte) (found []Signature, err error) {
	contents, err := decode(file)
	if err != nil {
		return nil, err
	}

	for _, data := range contents {
		found = append(found, parse(data)...)
	}
	if len(found) == 0 {
		return nil, ErrUnknown
	}
	return found, nil
}

// decode returns the binary contents of a file. It returns none for text in an unknown form.
func decode(file []byte) (contents [][]byte, err error) {
	switch {
	case bytes.HasPrefix(file, []byte(zipMagic)): // a small one must not pass as a bare signature
		return signatureBlocks(file), nil
	case isContainer(file):
		return nil, nil
	case len(parseSigned(file)) > 0, !pemtext.IsText(file):
		return [][]byte{file}, nil
	}

	blocks, err := pemtext.Decode(file)
	if err != nil {
		return nil, err
	}

	for _, block := range blocks {
		if len(parseSigned(block.Bytes)) > 0 { // keys and other blocks must not pass as bare signatures
			contents = append(contents, block.Bytes)
		}
	}
	if len(blocks) > 0 {
		return contents, nil
	}

	text, err := files.Text(file)
	if err != nil {
		return nil, err
	}
	return decodeText(text), nil
}

// decodeText returns the signature in a text that has no PEM.
func decodeText(file []byte) [][]byte {
	var response struct{ Signature []byte } // of the signing API
	if json.Unmarshal(file, &response) == nil {
		return [][]byte{response.Signature}
	}

	text := strings.Join(strings.Fields(string(file)), "")
	if data, err := hex.DecodeString(strings.ReplaceAll(strings.TrimPrefix(text, "0x"), ":", "")); err == nil {
		return [][]byte{data}
	}

	if parts := strings.Split(text, "."); len(parts) == 3 { // a JWS
		text = parts[2]
	}
	for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
		if data, err := encoding.DecodeString(strings.TrimRight(text, "=")); err == nil {
			return [][]byte{data}
		}
	}
	return nil
}

// parse returns the signatures in binary data.
func parse(data []byte) []Signature {
	if found := parseSigned(data); len(found) > 0 {
		return found
	}
	if len(data) < minSize || len(data) > maxSize {
		return nil
	}
	return []Signature{newSignature(fmt.Sprintf("a bare signature of %d bytes", len(data)), data)}
}

// newSignature computes the hashes. The audit log has that of r followed by s for ECDSA, whatever form the client got.
func newSignature(what string, value []byte) Signature {
	forms := [][]byte{value}
	var pair struct{ R, S *big.Int }
	if rest, err := asn1.Unmarshal(value, &pair); err == nil && len(rest) == 0 && pair.R.Sign() > 0 && pair.S.Sign() > 0 {
		forms = append(forms, ecdsaForms(pair.R, pair.S)...)
	} else if half := len(value) / 2; len(value)%2 == 0 && slices.Contains(ecdsaSizes, half) {
		forms = append(forms, ecdsaForms(new(big.Int).SetBytes(value[:half]), new(big.Int).SetBytes(value[half:]))...)
	}

	s := Signature{What: what}
	for _, form := range forms {
		s.Hashes = append(s.Hashes, fmt.Sprintf("%x", sha256.Sum256(form)))
	}
	return s
}

// ecdsaSizes are the sizes of r and s on the NIST, SEC and Brainpool curves, in bytes.
var ecdsaSizes = []int{24, 28, 32, 40, 48, 64, 66}

// orders returns the orders of the curves on which programs commonly normalize s.
func orders() []*big.Int {
	secp256k1, _ := new(big.Int).SetString("fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141", 16)
	return []*big.Int{secp256k1, elliptic.P256().Params().N, elliptic.P384().Params().N, elliptic.P521().Params().N}
}

// ecdsaForms returns r followed by s in each size that fits. It adds the forms with the negative of s, which are just as valid.
func ecdsaForms(r, s *big.Int) (forms [][]byte) {
	add := func(s *big.Int, size int) {
		if max(r.BitLen(), s.BitLen()) <= 8*size {
			forms = append(forms, append(r.FillBytes(make([]byte, size)), s.FillBytes(make([]byte, size))...))
		}
	}

	for _, size := range ecdsaSizes {
		add(s, size)
	}
	for _, n := range orders() {
		if s.Cmp(n) < 0 {
			add(new(big.Int).Sub(n, s), (n.BitLen()+7)/8)
		}
	}
	return forms
}
