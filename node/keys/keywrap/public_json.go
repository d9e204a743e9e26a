package keywrap

import (
	"bytes"
	"cmp"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math/big"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
)

var (
	errNoKeyInJSON = errors.New("this JSON file has no RSA public key: save only the key, in PEM")
	errPrivateJWK  = errors.New("this JWK has a private key: use only its members kty, n and e")
)

type jwk struct {
	Modulus  string `json:"n"`
	Exponent string `json:"e"`
	Private  string `json:"d"`
}

// keyInJSON returns the part of a JSON file that has the public key. Known members come first, because the PEM in other members may
// belong to an attestation.
func keyInJSON(content []byte) ([]byte, error) {
	text, err := files.Text(content)
	if err != nil {
		return nil, err
	}

	key, err := keyInKnownMember(text)
	if errors.Is(err, errNoKeyInJSON) && bytes.Contains(text, []byte("-----BEGIN")) {
		return text, nil
	}
	return key, err
}

// keyInKnownMember returns the public key in a JWK for RSA, or in the JSON with which AWS KMS, Google Cloud KMS, Azure Key Vault and
// OpenBao hand out a key.
func keyInKnownMember(text []byte) ([]byte, error) {
	var file struct {
		jwk
		Azure   jwk             `json:"key"`
		Set     []jwk           `json:"keys"`
		Cloud   json.RawMessage `json:"publicKey"` // AWS has base64 here, and Google an object
		OpenBao struct {
			PEM string `json:"public_key"`
		} `json:"data"`
	}
	if json.Unmarshal(text, &file) != nil {
		return nil, errNoKeyInJSON
	}

	var aws string
	var google struct{ PEM string }
	switch {
	case len(file.Set) > 1:
		return nil, errors.New("this file has several keys: use one with a single public key")
	case len(file.Set) == 1:
		return file.Set[0].der()
	case file.OpenBao.PEM != "":
		return []byte(file.OpenBao.PEM), nil
	case json.Unmarshal(file.Cloud, &aws) == nil && aws != "":
		return []byte(aws), nil
	case json.Unmarshal(file.Cloud, &google) == nil && google.PEM != "":
		return []byte(google.PEM), nil
	}
	return cmp.Or(file.Azure, file.jwk).der()
}

func (k jwk) der() ([]byte, error) {
	if k.Private != "" {
		return nil, errPrivateJWK
	}

	n := number(k.Modulus)
	e := number(k.Exponent)
	if n.Sign() == 0 || e.Sign() == 0 || e.BitLen() > 31 {
		return nil, errNoKeyInJSON
	}
	return x509.MarshalPKIXPublicKey(&rsa.PublicKey{N: n, E: int(e.Int64())})
}

// number decodes a member of a JWK, or returns 0. The command line of Azure prints standard base64 there.
func number(text string) *big.Int {
	data, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(text))
	if err != nil {
		return new(big.Int)
	}
	return new(big.Int).SetBytes(data)
}
