// A new key exists at first only on the node that created it, and a session key never leaves that node. This file remembers that
// node, so that later requests for the key go there.

package failover

import (
	"bytes"
	"crypto/x509"
	"maps"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// These limit how long the origin of a key is remembered.
const (
	newKeyTTL       = 10 * time.Minute // for a token object
	temporaryKeyTTL = 24 * time.Hour   // for a session object; after that, its node is found by asking all
)

// A keyOrigin records the node on which this agent has created or changed a key.
type keyOrigin struct {
	node      *node
	publicKey []byte // the SubjectPublicKeyInfo of a key pair
	temporary bool   // the key is a session object
	expires   time.Time

	// These are only for data keys: see datakeys.go.
	template *p11client.Generate // the request that created the key; nil once a result depends on the key's value
	replaced bool                // another key was wrapped in its place, so this one must not be used
}

// originOf returns the origin of a key, and whether it is known.
func (s *Slot) originOf(key string) (keyOrigin, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	origin, known := s.origins[key]
	return origin, known
}

// nodesFor returns the nodes that may have a key.
func (s *Slot) nodesFor(key string) []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	origin := s.origins[key]
	if origin.temporary && origin.node.ctx.Err() == nil {
		return []*node{origin.node}
	}
	return s.slotNodes
}

// recentKeyFor returns the new permanent key that a certificate or public key belongs to, or "" if there is none.
func (s *Slot) recentKeyFor(o p11client.Object) string {
	publicKey := o.Value
	if c, err := x509.ParseCertificate(o.Value); err == nil {
		publicKey = c.RawSubjectPublicKeyInfo
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for key, origin := range s.origins {
		if !origin.temporary && bytes.Equal(origin.publicKey, publicKey) {
			return key
		}
	}
	return ""
}

// recordChange records a change that n has confirmed: its objects enter the cache, and n is preferred for the next changes.
func (s *Slot) recordChange(n *node, changed p11client.Changed) {
	s.cache.recordStored(changed)

	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.origins, func(_ string, origin keyOrigin) bool { return now.After(origin.expires) })
	s.lastWriter = n

	for _, o := range changed.Objects {
		if !o.Class.Hidden() { // only private and secret keys: a public key has the same Ref as its private key
			continue
		}
		ttl := newKeyTTL
		if o.Temporary {
			ttl = temporaryKeyTTL
		}
		s.origins[o.Ref] = keyOrigin{node: n, publicKey: o.Value, temporary: o.Temporary, expires: now.Add(ttl)}
	}
}
