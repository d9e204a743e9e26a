package signing

import (
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// permits remembers which keys of this node each client may use, until the state changes. Deciding that reads the client's list of
// keys, and the reports of all nodes.
type permits struct {
	mu      sync.Mutex
	state   *state.State
	granted map[permit]bool
}

type permit struct{ client, slot, fingerprint string }

// check is MayUse for a key that this node reports in s.
func (p *permits) check(s *state.State, c model.Client, key model.Held) error {
	asked := permit{c.Name, c.Slot, key.Fingerprint}
	if p.has(s, asked) {
		return nil
	}

	// c may be from an earlier state, which must not decide for this one.
	current, exists := s.Clients[c.Name]
	if !exists || current.Slot != c.Slot {
		return errRevoked(c.Name)
	}
	if err := MayUse(s, current, key); err != nil {
		return err
	}

	p.add(s, asked)
	return nil
}

func (p *permits) has(s *state.State, asked permit) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state == s && p.granted[asked]
}

func (p *permits) add(s *state.State, granted permit) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != s {
		p.state = s
		p.granted = map[permit]bool{}
	}
	p.granted[granted] = true
}
