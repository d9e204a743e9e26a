// Package signclient lets Go programs sign and decrypt over HTTPS with keys in a Keyferry slot: see docs/guides/signing-requests.md.
package signclient

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/cloudflare/circl/sign"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// A Client is a program that a crypto officer has added as a client.
type Client struct {
	URL   string       // of a node's console, such as https://node1.pki.example:8443
	Token string       // client secret; empty with a client certificate
	HTTP  *http.Client // trusts the owner certificate of the cluster, and has the client certificate if there is one
}

// A Signer is a key. It implements crypto.Signer.
type Signer struct {
	Certificates []*x509.Certificate // its own first, then those of the issuers; none without one

	client *Client
	key    string // fingerprint
	public crypto.PublicKey
}

// Signer finds a key by its label, ID or fingerprint.
func (c *Client) Signer(ctx context.Context, key string) (*Signer, error) {
	var k struct {
		Key          string
		PublicKey    string `json:"public_key"`
		Certificates string
	}
	if err := c.do(ctx, http.MethodGet, "/sign/keys/"+url.PathEscape(key), nil, &k); err != nil {
		return nil, err
	}

	block, _ := pem.Decode([]byte(k.PublicKey))
	if block == nil {
		return nil, errors.New("the node returned no public key")
	}

	s := &Signer{client: c, key: k.Key}
	var err error
	if s.public, err = parsePublic(block.Bytes); err != nil {
		return nil, err
	}

	for block, rest := pem.Decode([]byte(k.Certificates)); block != nil; block, rest = pem.Decode(rest) {
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		s.Certificates = append(s.Certificates, cert)
	}
	return s, nil
}

func parsePublic(der []byte) (crypto.PublicKey, error) {
	if key, err := pubkey.Parse(der); err == nil && pubkey.IsMLDSA(key.Type) {
		return key.MLDSA(), nil
	}
	return x509.ParsePKIXPublicKey(der)
}

// Public implements crypto.Signer. An ML-DSA key has the type that CIRCL gives it, such as *mldsa65.PublicKey.
func (s *Signer) Public() crypto.PublicKey { return s.public }

// requestTimeout bounds one request: a node waits up to 20 s for its HSM and for other nodes.
const requestTimeout = 30 * time.Second

// Sign implements crypto.Signer for SHA-256, SHA-384 and SHA-512, and for messages of up to 32 KiB with Ed25519 and ML-DSA.
// For those, opts is crypto.Hash(0), and the context is empty.
func (s *Signer) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	request := map[string]any{"key": s.key, "digest": digest, "mechanism": "ecdsa"}
	hash := opts.HashFunc()
	switch s.public.(type) {
	case ed25519.PublicKey:
		if hash != 0 {
			return nil, errors.New("Ed25519 signs messages, not digests")
		}
		request = map[string]any{"key": s.key, "message": digest, "mechanism": "ed25519"}
	case sign.PublicKey:
		if hash != 0 {
			return nil, errors.New("ML-DSA signs messages, not digests")
		}
		request = map[string]any{"key": s.key, "message": digest, "mechanism": "ml-dsa"}
	case *rsa.PublicKey:
		request["mechanism"] = "rsa-pkcs1"
		if pss, ok := opts.(*rsa.PSSOptions); ok {
			if pss.SaltLength != rsa.PSSSaltLengthEqualsHash && pss.SaltLength != hash.Size() {
				return nil, errors.New("the salt must be as long as the digest (rsa.PSSSaltLengthEqualsHash)")
			}
			request["mechanism"] = "rsa-pss"
		}
	}

	if hash != 0 {
		request["hash"] = map[crypto.Hash]string{crypto.SHA256: "sha256", crypto.SHA384: "sha384", crypto.SHA512: "sha512"}[hash]
	}

	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	var made struct{ Signature []byte }
	err := s.client.do(ctx, http.MethodPost, "/sign", request, &made)
	return made.Signature, err
}

// An Error is a refusal of the node.
type Error struct {
	Status  int // of HTTP; 429 and 503 are temporary
	Code    string
	Message string
}

func (e *Error) Error() string { return e.Message }

func (c *Client) do(ctx context.Context, method, path string, in, out any) error {
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(b)
	}

	q, err := http.NewRequestWithContext(ctx, method, c.URL+"/api/v1"+path, body)
	if err != nil {
		return err
	}

	q.Header.Set("Content-Type", "application/json")
	if c.Token != "" {
		q.Header.Set("Authorization", "Bearer "+c.Token)
	}

	a, err := c.HTTP.Do(q)
	if err != nil {
		return err
	}
	defer a.Body.Close()

	answer, err := io.ReadAll(io.LimitReader(a.Body, 1<<20))
	if err != nil {
		return err
	}
	if a.StatusCode == http.StatusOK {
		return json.Unmarshal(answer, out)
	}

	var refused struct{ Error Error }
	if json.Unmarshal(answer, &refused) != nil || refused.Error.Message == "" {
		return fmt.Errorf("the node answers %s", a.Status)
	}
	refused.Error.Status = a.StatusCode
	return &refused.Error
}
