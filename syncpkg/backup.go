package syncpkg

import (
	"crypto"
	"crypto/ecdsa"
	"strings"
)

// SignBackup signs the manifest of a backup with a node's identity key. The result is a detached JWS, like that of SignWebhook.
func SignBackup(manifest []byte, signer crypto.Signer) (string, error) {
	protected, value, err := sign(signer, typeBackup, manifest)
	if err != nil {
		return "", err
	}
	return protected + ".." + value, nil
}

// VerifyBackup verifies a signature by SignBackup.
func VerifyBackup(jws string, manifest []byte, key *ecdsa.PublicKey) error {
	protected, value, ok := strings.Cut(jws, "..")
	if !ok {
		return fail(ErrMalformed, "it is not a detached JWS")
	}
	s, err := parseSignature(protected, value, typeBackup)
	if err != nil {
		return err
	}
	return s.verify(key, manifest)
}
