package state

import "github.com/keyferry/keyferry/cluster/model"

// SealRequested reports whether the client that has created a key has asked to seal it, and has that right now. An order outlasts both.
func (s *State) SealRequested(slot, fp string) bool {
	u := s.Unmet[model.DestructionName(slot, fp)]
	return u.Sealable && s.Clients[u.Client].SealsIn(slot)
}
