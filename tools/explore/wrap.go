package explore

import (
	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// clientWrap gives a wrapping key one envelope, which must open after any copy, restore or recovery.
func clientWrap(w *world.World, t world.Target) error {
	if t.K.Envelope == nil {
		a, err := asClient(w, t, "key.create", p11child.Call{Do: p11child.Wrap, ID: unhex(t.K.ID)})
		if err != nil {
			return err
		}
		t.K.Envelope = a.Keys[0].Envelope
	}
	return clientMust(w, t, p11child.Call{Do: p11child.Unwrap, ID: unhex(t.K.ID), Envelope: t.K.Envelope})
}
