// Package rewrap moves wrapped keys between a token and a receiver that need not have a wrapping scheme in common. The receiver is
// the backup key, or a master escrow key.
//
// Wrapping has two layers. The keys are wrapped under a random AES key, the package key. That is wrapped for the receiver's public
// key, the transport key, by ECDH or RSA-OAEP. To change the scheme or the receiver, only the package key is unwrapped and wrapped
// again. This happens inside the admin token, which is the token with the node's own keys. DESIGN.md has the reasons.
package rewrap
