package onnodes

import (
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// Reseal encrypts this node's credentials with the current node key.
func (c *Clients) Reseal(key *nodekey.Key) error {
	return store.Rewrite(c.h.Store, store.Clients, func(r *record) {
		r.Sealed = key.Reseal(sealedName(r.Hash), r.Sealed)
	})
}
