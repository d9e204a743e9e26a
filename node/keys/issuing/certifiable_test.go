package issuing

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
)

func TestWhyNoCertificate(t *testing.T) {
	for says, k := range map[string]hsm.Key{
		"it is a secret key":                 {Class: hsm.SecretKey, Type: "AES"},
		"its public key is not on the token": {Class: hsm.PrivateKey, Type: pubkey.EC, Curve: "P-256"},
		"certificates for Ed448 keys":        {Class: hsm.PrivateKey, Type: "EC 06032b6571"},
		"certificates for ML-KEM keys":       {Class: hsm.PrivateKey, Type: "0x49"},
		"certificates for X25519 keys":       {Class: hsm.PrivateKey, Type: pubkey.EC, Curve: "06092b06010401da470f01"},
	} {
		if err := checkCertifiable(k); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q, got %v", says, err)
		}
	}
}
