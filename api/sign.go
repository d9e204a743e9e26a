package api

import "github.com/keyferry/keyferry/node/clients/signing"

// Sign signs a digest, on this node or on another one that has the key in an active slot. The
// caller is a client, with its client secret or its client certificate.
var Sign = declare[signing.Signature](Spec{
	Name: "Sign", Summary: "Sign a digest",
	Method: post, Path: "/sign", Reach: SigningClients,
}, signing.Request{Key: "release", Mechanism: signing.ECDSA, Hash: "sha256", Digest: "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="})

// Decrypt decrypts with an RSA key, on this node or on another one that has the key in an active slot. The
// caller is a client with the right "decrypt".
var Decrypt = declare[signing.Plaintext](Spec{
	Name: "Decrypt", Summary: "Decrypt with an RSA key",
	Method: post, Path: "/decrypt", Reach: SigningClients,
}, signing.DecryptRequest{Key: "mail", Mechanism: signing.RSAOAEP, Hash: "sha1", Ciphertext: "Y2lwaGVydGV4dA=="})

// GetSigningKey returns the public key, the certificates and the mechanisms of a key that the
// client may use.
var GetSigningKey = declare[signing.PublicKey](Spec{
	Name: "GetSigningKey", Summary: "Get the public part of a signing key",
	Method: get, Path: "/sign/keys/:key", Reach: SigningClients,
}, GetSigningKeyRequest{Key: "release"})

// GetSigningKeyRequest is the request of GetSigningKey.
type GetSigningKeyRequest struct {
	Key string `path:"key" json:"-"` // The fingerprint, label or ID of the key.
}
