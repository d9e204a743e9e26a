// Package replay lets a node accept a message from another node only once, and only while it is new.
package replay

import (
	"crypto/rand"
	"maps"
	"sync"
	"time"

	"github.com/keyferry/keyferry/node/base/acts"
)

const (
	// Lifetime is the validity period of a message.
	Lifetime = 2 * time.Minute
	// Skew is the tolerated difference between the clocks of two nodes.
	Skew = 5 * time.Minute

	nonceSize = 16
	maxSeen   = 10_000
)

// A Stamp makes a message unique, and limits its life. The sender must bind it to the message.
type Stamp struct {
	Nonce   []byte    `json:"nonce"`
	Expires time.Time `json:"expires"`
}

// NewStamp returns the stamp for a message that is sent now.
func NewStamp() Stamp {
	s := Stamp{make([]byte, nonceSize), time.Now().UTC().Add(Lifetime).Truncate(time.Second)}
	rand.Read(s.Nonce)
	return s
}

// Check refuses a stamp that is malformed, or not valid at this time.
func (s Stamp) Check(now time.Time) error {
	switch {
	case len(s.Nonce) != nonceSize:
		return acts.Refuse("the request is not well-formed")
	case now.After(s.Expires.Add(Skew)):
		return acts.Refuse("the request has expired on the way: check the clocks of the nodes")
	case s.Expires.After(now.Add(Lifetime + Skew)):
		return acts.Refuse("the request is valid for too long: check the clocks of the nodes")
	}
	return nil
}

// Seen remembers stamps for as long as Check accepts them. The zero value is ready to use.
type Seen struct {
	mu    sync.Mutex
	until map[string]time.Time // by sender and nonce
}

// Add refuses a stamp that the node has sent before. Call it only for a message that has proved authentic.
func (s *Seen) Add(from string, stamp Stamp, now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until == nil {
		s.until = map[string]time.Time{}
	}

	maps.DeleteFunc(s.until, func(_ string, until time.Time) bool { return now.After(until) })
	key := from + " " + string(stamp.Nonce)
	if _, again := s.until[key]; again {
		return acts.Refuse("this request was received before")
	}
	if len(s.until) >= maxSeen {
		return acts.Refuse("other nodes are sending too many requests: try again in a moment")
	}
	s.until[key] = stamp.Expires.Add(Skew)
	return nil
}
