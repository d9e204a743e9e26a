package agent

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A NodeCredential is what one node keeps for a client on the nodes. Only the PIN is the same on all of them.
type NodeCredential struct {
	PIN         string      `json:"pin"`
	Secret      []byte      `json:"secret"`
	Certificate *credential `json:"certificate"`
}

// NewNodeCredential creates a node's credential for a PIN.
func NewNodeCredential(pin string, now time.Time) (NodeCredential, error) {
	certificate, err := p11client.NewNodeCertificate(now)
	if err != nil {
		return NodeCredential{}, fmt.Errorf("creating the certificate of an agent: %w", err)
	}

	c := NodeCredential{PIN: pin, Secret: make([]byte, 32), Certificate: (*credential)(certificate)}
	rand.Read(c.Secret)
	return c, nil
}

// Leaf returns the certificate with which the agent connects, in DER.
func (c NodeCredential) Leaf() []byte { return c.Certificate.Leaf.Raw }

// Proof returns what the agent sends for the right PIN.
func (c NodeCredential) Proof() p11client.Proof { return p11client.NewProof(c.Secret, []byte(c.PIN)) }

// File returns the content of the agent's file, which lacks the PIN. The agent runs on w.Node, and tries addresses before those that the
// nodes advertise.
func (c NodeCredential) File(w p11client.Welcome, addresses map[string]string) ([]byte, error) {
	e := enrollment{OnNode: true, OwnNode: w.Node, Secret: c.Secret, Certificate: c.Certificate, Addresses: addresses}
	e.applyWelcome(w)
	return json.Marshal(e)
}

// useNewDescription takes the nodes from a file that the daemon has written again. The agent may be unable to reach any that it knows.
func (c *client) useNewDescription(e enrollment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = e
	c.slot.Update(c.failoverClient())
}
