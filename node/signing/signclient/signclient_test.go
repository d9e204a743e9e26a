package signclient

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"math/big"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/cloudflare/circl/pki"
	"github.com/cloudflare/circl/sign"
	"github.com/cloudflare/circl/sign/mldsa/mldsa65"
)

// node answers like one whose slot has a software key. That a real node answers like this is tested in package webconf.
func node(t *testing.T, key crypto.Signer) *Client {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer token" {
			http.Error(w, `{"error":{"code":"unknown_client","message":"it was revoked"}}`, http.StatusUnauthorized)
			return
		}

		if r.Method == http.MethodGet {
			der, err := x509.MarshalPKIXPublicKey(key.Public())
			if public, ok := key.Public().(sign.PublicKey); ok {
				der, err = pki.MarshalPKIXPublicKey(public)
			}
			if err != nil || r.URL.Path != "/api/v1/sign/keys/root 2026" {
				t.Errorf("%s %v", r.URL, err)
			}
			json.NewEncoder(w).Encode(map[string]string{"key": "0a", "public_key": string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))})
			return
		}

		var q struct {
			Key, Mechanism, Hash string
			Digest, Message      []byte
		}
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil || q.Key != "0a" {
			t.Errorf("%+v, %v", q, err)
		}
		if _, ok := key.Public().(sign.PublicKey); ok != (q.Mechanism == "ml-dsa") || (ok && len(q.Message) == 0) {
			t.Errorf("%+v", q)
		}

		hash := map[string]crypto.Hash{"sha256": crypto.SHA256, "sha384": crypto.SHA384}[q.Hash]
		var opts crypto.SignerOpts = hash
		if q.Mechanism == "rsa-pss" {
			opts = &rsa.PSSOptions{SaltLength: rsa.PSSSaltLengthEqualsHash, Hash: hash}
		}

		signature, err := key.Sign(rand.Reader, append(q.Digest, q.Message...), opts)
		if err != nil {
			t.Error(err)
		}
		json.NewEncoder(w).Encode(map[string]any{"signature": signature})
	}))
	t.Cleanup(s.Close)
	return &Client{URL: s.URL, Token: "token", HTTP: s.Client()}
}

func TestMLDSASigner(t *testing.T) {
	public, private := mldsa65.NewKeyFromSeed(&[32]byte{1})
	signer, err := node(t, private).Signer(t.Context(), "root 2026")
	if err != nil || !public.Equal(signer.Public()) {
		t.Fatalf("another public key, or %v", err)
	}
	message := []byte("a release")
	if signature, err := signer.Sign(nil, message, crypto.Hash(0)); err != nil || !mldsa65.Verify(public, message, nil, signature) {
		t.Errorf("the signature does not verify: %v", err)
	}
	if _, err := signer.Sign(nil, make([]byte, 32), crypto.SHA256); err == nil {
		t.Error("a digest is signed as if it were the message")
	}
}

// TestSigner has Go's own library sign certificates with keys of each type.
func TestSigner(t *testing.T) {
	ec, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}

	_, ed, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	for algorithm, key := range map[x509.SignatureAlgorithm]crypto.Signer{
		x509.ECDSAWithSHA384:  ec,
		x509.SHA256WithRSA:    rsaKey,
		x509.SHA256WithRSAPSS: rsaKey,
		x509.PureEd25519:      ed,
	} {
		signer, err := node(t, key).Signer(t.Context(), "root 2026")
		if err != nil {
			t.Fatal(err)
		}
		template := &x509.Certificate{
			SerialNumber:          big.NewInt(1),
			Subject:               pkix.Name{CommonName: "Root"},
			NotAfter:              time.Now().Add(time.Hour),
			SignatureAlgorithm:    algorithm,
			IsCA:                  true,
			BasicConstraintsValid: true,
		}
		der, err := x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
		if err != nil {
			t.Errorf("%s: %v", algorithm, err)
			continue
		}
		if cert, err := x509.ParseCertificate(der); err != nil || cert.CheckSignatureFrom(cert) != nil {
			t.Errorf("%s: the certificate is not valid: %v", algorithm, err)
		}
	}

	c := node(t, ec)
	c.Token = "another"
	if _, err := c.Signer(t.Context(), "root 2026"); err == nil || err.Error() != "it was revoked" {
		t.Errorf("refused: %v", err)
	} else if e, ok := errors.AsType[*Error](err); !ok || e.Status != http.StatusUnauthorized || e.Code != "unknown_client" {
		t.Errorf("%+v", err)
	}
}
