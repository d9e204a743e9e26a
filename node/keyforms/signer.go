package keyforms

import (
	"crypto"
	"crypto/rsa"
	"math"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
)

// Signer returns a key for signing certificates and digests. It refuses keys that cannot sign, and those whose signatures Go cannot verify.
func Signer(token *hsm.Token, key hsm.Key) (crypto.Signer, error) {
	const instead = "use another key, or a program that uses the token directly"
	switch {
	case key.AlwaysAuth:
		return nil, acts.Refuse("the key %s asks for its code before each signature: %s", key.Name(), instead)
	case key.Usage&hsm.UseSign == 0:
		return nil, acts.Refuse("the key %s is not for signatures, because its attribute CKA_SIGN is not set: use another key", key.Name())
	}
	public, err := key.PublicKey()
	if err != nil && len(key.Public) > 0 {
		return nil, acts.Refuse("Keyferry does not sign with keys of the type %s: %s", key.Kind(), instead)
	}
	if k, ok := public.(*rsa.PublicKey); ok && k.E > math.MaxInt32 {
		return nil, acts.Refuse("Keyferry does not sign with RSA keys whose public exponent has more than 31 bits: %s", instead)
	}
	return token.Signer(key)
}
