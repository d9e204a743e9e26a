package explore

import (
	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// The key pairs of clients may derive, and must still do so after any copy, restore or recovery.

func clientDerive(w *world.World, t world.Target) error {
	return clientMust(w, t, p11child.Call{Do: p11child.Derive, ID: unhex(t.K.ID)})
}

// clientMust makes a call that changes nothing, and must succeed.
func clientMust(w *world.World, t world.Target, c p11child.Call) error {
	if err := enroll(w, t); err != nil {
		return err
	}
	w.Note("%s$ pkcs11-tool --module keyferry-pkcs11.so --login --%s --id %s", t.Caller(), c.Do, t.K.ID)
	return w.Eventually(func() error {
		if _, err := w.CallAgent(w.Clients[t.Caller()].Credential.Agent, world.CommandLimit, c); err != nil {
			return w.Broken(world.ClientWrong, "%s should %s: %v", t.K, c.Do, err)
		}
		return nil
	})
}
