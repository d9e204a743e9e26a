package keyforms

import (
	"crypto"
	"crypto/rsa"
	"math"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/pubkey"
)

const signInstead = "use another key, or a program that uses the token directly"

// Signer returns a key for programs to sign with. It refuses keys that cannot sign, and those whose signatures it could not verify.
func Signer(token *hsm.Token, key hsm.Key) (crypto.Signer, error) {
	if err := checkCanSign(key); err != nil {
		return nil, err
	}
	if pubkey.IsMLDSA(key.Type) {
		return token.Signer(key)
	}

	public, err := key.PublicKey()
	if err != nil && len(key.Public) > 0 {
		return nil, acts.Refuse("Keyferry does not sign with keys of the type %s: %s", key.Kind(), signInstead)
	}
	if k, ok := public.(*rsa.PublicKey); ok && k.E > math.MaxInt32 {
		return nil, acts.Refuse("Keyferry does not sign with RSA keys whose public exponent has more than 31 bits: %s", signInstead)
	}
	return token.Signer(key)
}

// CertificateSigner is Signer for certificates, which Keyferry also verifies on the other curves of package pubkey. It finds the key
// again if the module restarts before the signature, as a module that caches its objects does automatically.
func CertificateSigner(token *hsm.Token, key hsm.Key) (crypto.Signer, error) {
	if _, err := anyCurveSigner(token, key); err != nil {
		return nil, err
	}
	return token.Live(key), nil
}

func anyCurveSigner(token *hsm.Token, key hsm.Key) (crypto.Signer, error) {
	if key.Type != pubkey.EC || pubkey.Params(key.Curve) == nil {
		return Signer(token, key)
	}
	if err := checkCanSign(key); err != nil {
		return nil, err
	}
	return token.Signer(key)
}

func checkCanSign(key hsm.Key) error {
	switch {
	case key.AlwaysAuth:
		return acts.Refuse("the key %s asks for its authentication code before each signature: %s", key.Name(), signInstead)
	case key.Usage&hsm.UseSign == 0:
		return acts.Refuse("the key %s is not for signatures, because its attribute CKA_SIGN is not set: use another key", key.Name())
	}
	return nil
}
