package node

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
)

// joinSeed is what a new node sends, with a certificate that somebody made for it.
func joinSeed(f *testing.F) joinRequest {
	key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		f.Fatal(err)
	}
	request, err := identity.Request("node2", "0123", key)
	if err != nil {
		f.Fatal(err)
	}
	pic, err := identity.SelfSigned("node2", "0123", key, time.Now())
	if err != nil {
		f.Fatal(err)
	}
	return joinRequest{Code: "ABCD", Node: model.Node{Name: "node2", Serial: "0123"}, Request: request, Time: time.Now().UTC(), Identity: pic}
}

// Whatever a stranger sends to join, it is refused or holds what certifying it relies on.
func FuzzJoin(f *testing.F) {
	q := joinSeed(f)
	if _, err := q.read(); err != nil {
		f.Fatalf("the seed is refused: %v", err)
	}
	good, err := json.Marshal(q)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add(bytes.Replace(good, []byte("node2"), []byte("node3"), 1))
	f.Add([]byte(`{"node":null,"request":""}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		var q joinRequest
		if json.Unmarshal(b, &q) != nil {
			return
		}
		model.HashCode(q.Code)
		r, err := q.read()
		if err != nil {
			return
		}
		if key, ok := r.PublicKey.(*ecdsa.PublicKey); !ok || key.Curve != elliptic.P521() || r.Subject.CommonName != q.Node.Name {
			t.Errorf("taken: %v of %q", r.Subject, q.Node.Name)
		}
	})
}

// A file that somebody brings as their certificate is one certificate and nothing else, or refused.
func FuzzReadCertificate(f *testing.F) {
	der := joinSeed(f).Identity
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	for _, good := range [][]byte{der, text} {
		if _, err := people.ReadCertificate(good); err != nil {
			f.Fatalf("the seed is refused: %v", err)
		}
		f.Add(good)
	}
	f.Add(append(text, text...))
	f.Add([]byte("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := people.ReadCertificate(b)
		if (err == nil) != (c != nil) || err != nil && !acts.IsRefusal(err) {
			t.Fatalf("%v, %v", c, err)
		}
		if err == nil {
			if again, err := x509.ParseCertificate(c.Raw); err != nil || !again.Equal(c) {
				t.Errorf("what was read is another certificate: %v", err)
			}
		}
	})
}
