package modules

import (
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// Reseal encrypts the settings of the registered modules with the current node key.
func (g *Registry) Reseal(key *nodekey.Key) error {
	return store.Rewrite(g.Store, store.Registered, func(r *registration) {
		r.Settings = key.Reseal(r.sealedName(), r.Settings)
	})
}
