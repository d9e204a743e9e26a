// Package linktest provides certificates and loopback addresses for tests of connections between nodes.
package linktest

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
)

// A Fabric is a set of links on loopback, under one owner.
type Fabric struct {
	t          *testing.T
	Owner      *Signer
	next       *Signer // another owner, nil while there is none
	mu         sync.Mutex
	addresses  map[string]string
	identities map[string]*Signer
	banned     map[string]bool
}

// NewFabric returns a fabric without nodes.
func NewFabric(t *testing.T) *Fabric {
	return &Fabric{t: t, Owner: NewOwner(t), addresses: make(map[string]string), identities: make(map[string]*Signer), banned: make(map[string]bool)}
}

// Identity returns the identity certificate of a member, and creates it on first use.
func (f *Fabric) Identity(name string) *Signer {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.identities[name] == nil {
		f.identities[name] = f.Owner.NewIdentity(f.t, name)
	}
	return f.identities[name]
}

// Address returns the address on which a node is served.
func (f *Fabric) Address(node string) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if address, ok := f.addresses[node]; ok {
		return address, nil
	}
	return "", fmt.Errorf("no address of node %q is known", node)
}

// Admit admits nodes with the identity that they have here.
func (f *Fabric) Admit(node string, identity *x509.Certificate) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if member := f.identities[node]; member == nil || !member.Cert.Equal(identity) || f.banned[node] {
		return errors.New("it is no member")
	}
	return nil
}

// Ban sets whether Admit refuses a node.
func (f *Fabric) Ban(node string, banned bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.banned[node] = banned
}

// Move gives a node another identity.
func (f *Fabric) Move(node string, to *Signer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.identities[node] = to
}

// Trust adds a second trusted owner.
func (f *Fabric) Trust(next *Signer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next = next
}

// Owners returns the trusted owners.
func (f *Fabric) Owners() []*x509.Certificate {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.next == nil {
		return []*x509.Certificate{f.Owner.Cert}
	}
	return []*x509.Certificate{f.Owner.Cert, f.next.Cert}
}

// Serve runs serve on a loopback listener for node, and calls end when the test finishes.
func (f *Fabric) Serve(t *testing.T, node string, serve func(net.Listener) error, end func() error) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	f.mu.Lock()
	f.addresses[node] = ln.Addr().String()
	f.mu.Unlock()

	var served sync.WaitGroup
	served.Go(func() {
		if err := serve(ln); err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	t.Cleanup(func() { end(); served.Wait() })
}

// Get returns the body of an answer with status 200.
func Get(client *http.Client, url string) (string, error) {
	response, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.New(response.Status)
	}
	return string(b), err
}
