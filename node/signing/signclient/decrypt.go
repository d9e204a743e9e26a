package signclient

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// A Decrypter is an RSA key. It implements crypto.Decrypter.
type Decrypter struct {
	client *Client
	key    string
	public *rsa.PublicKey
}

// Decrypter returns the key with a label, ID or fingerprint, for a client with the right "decrypt". It does not ask the node, so
// public is only what Public returns.
func (c *Client) Decrypter(key string, public *rsa.PublicKey) *Decrypter {
	return &Decrypter{c, key, public}
}

// Public implements crypto.Decrypter.
func (d *Decrypter) Public() crypto.PublicKey { return d.public }

type decryptRequest struct {
	Key        string `json:"key"`
	Mechanism  string `json:"mechanism"`
	Ciphertext []byte `json:"ciphertext"`
	Hash       string `json:"hash,omitempty"`
	MGFHash    string `json:"mgf_hash,omitempty"`
	Label      []byte `json:"label,omitempty"`
}

// Decrypt implements crypto.Decrypter. opts is *rsa.OAEPOptions or, for PKCS #1 v1.5, nil or *rsa.PKCS1v15DecryptOptions. A ciphertext
// that does not decrypt gives rsa.ErrDecryption, or random bytes if SessionKeyLen is set. Unlike in crypto/rsa, the time that this takes
// can show which happened.
func (d *Decrypter) Decrypt(_ io.Reader, ciphertext []byte, opts crypto.DecrypterOpts) ([]byte, error) {
	q := decryptRequest{Key: d.key, Mechanism: "rsa-pkcs1", Ciphertext: ciphertext}
	sessionKey := 0
	switch o := opts.(type) {
	case nil:
	//lint:ignore SA1019 programs that read old formats need it
	case *rsa.PKCS1v15DecryptOptions:
		sessionKey = o.SessionKeyLen
	case *rsa.OAEPOptions:
		q.Mechanism = "rsa-oaep"
		q.Hash = hashName(o.Hash)
		q.Label = o.Label
		if o.MGFHash != 0 {
			q.MGFHash = hashName(o.MGFHash)
		}
	default:
		return nil, fmt.Errorf("RSA keys do not decrypt with %T", opts)
	}

	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	var made struct{ Plaintext []byte }
	err := d.client.do(ctx, http.MethodPost, "/decrypt", q, &made)
	if e, ok := errors.AsType[*Error](err); ok && e.Code == "bad_ciphertext" {
		err = rsa.ErrDecryption
	}
	if sessionKey > 0 && (err == rsa.ErrDecryption || (err == nil && len(made.Plaintext) != sessionKey)) {
		random := make([]byte, sessionKey)
		rand.Read(random)
		return random, nil
	}
	return made.Plaintext, err
}

// hashName returns "sha256" for SHA-256.
func hashName(h crypto.Hash) string { return strings.ToLower(strings.ReplaceAll(h.String(), "-", "")) }
