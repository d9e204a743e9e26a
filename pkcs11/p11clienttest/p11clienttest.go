// Package p11clienttest gives tests PKCS#11 clients of a node. It does not import the node, so that each of its parts can use it.
package p11clienttest

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A Cluster is Member.Cluster or Host.Cluster of a node.
type Cluster interface {
	Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error)
}

// A Client is a machine with a certificate and a PIN.
type Client struct {
	Certificate *tls.Certificate
	Proof       p11client.Proof
}

// NewClient returns a machine that has not enrolled.
func NewClient(t testing.TB) *Client {
	t.Helper()
	certificate, err := p11client.NewCertificate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return &Client{certificate, p11client.NewProof([]byte(rand.Text()), []byte(rand.Text()))}
}

// Enroll adds a PKCS#11 client and enrolls it on the node with the handlers. Only terms.Slot is required. By default the client is called
// "program", only signs, may use keys of all purposes, lasts a year and has the highest rate limit.
func Enroll(t testing.TB, on Cluster, m *p11client.Mux, terms model.Client) *Client {
	t.Helper()
	secret := []byte(rand.Text())
	sum := sha256.Sum256(secret)
	terms.PKCS11 = true
	terms.Code.Hash = hex.EncodeToString(sum[:])
	terms.Name = cmp.Or(terms.Name, "program")
	terms.PerMinute = cmp.Or(terms.PerMinute, 1_000_000)
	terms.Until = cmp.Or(terms.Until, time.Now().UTC().AddDate(1, 0, 0))
	if terms.Uses == nil {
		terms.Uses = model.KeyKinds()
	}
	if _, err := on.Apply(t.Context(), &commands.AddClient{Client: terms},
		callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})); err != nil {
		t.Fatal(err)
	}

	c := NewClient(t)
	if _, err := p11client.OpEnroll.Call(c.Conn(t, m), c.Proof, p11client.Enroll{Secret: secret, Machine: "test"}); err != nil {
		t.Fatal(err)
	}
	return c
}

// Caller returns the client as a handler sees it.
func (c *Client) Caller() p11client.Caller {
	return p11client.Caller{Certificate: c.Certificate.Certificate[0], Proof: c.Proof, Address: "127.0.0.1:1"}
}

// Conn connects the client to the handlers of a node until the test ends, in memory and without TLS.
func (c *Client) Conn(t testing.TB, m *p11client.Mux) *p11client.Conn {
	near, far := net.Pipe()
	certificate := c.Certificate.Certificate[0]
	var serving sync.WaitGroup
	serving.Go(func() {
		defer far.Close()
		m.Serve(t.Context(), far, certificate)
	})
	t.Cleanup(serving.Wait)
	return &p11client.Conn{Conn: near}
}
