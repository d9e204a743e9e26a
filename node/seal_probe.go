package node

import (
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/members/peers"
)

// startSealedProbe makes a sealed member answer probes at its peer address, so that its cluster is not restored from a backup. The
// member stops that before it listens there.
func (n *Node) startSealedProbe() {
	rec, err := store.Get[identityRecord](n.store, store.Identity, store.Single)
	if err != nil || !rec.Complete || rec.Leaving {
		return
	}
	ln, err := listen(n.cfg.PeerListen)
	if err != nil {
		n.log.Warn("a restore of the cluster would not notice this sealed node: it cannot listen for other nodes", "error", err)
		return
	}
	n.entrance.sealed = ln
	n.entrance.tasks.Go(func() { peers.AnswerSealed(ln, rec.Cluster) })
}

// stopSealedProbe closes the probe listener. It is idempotent.
func (e *Entrance) stopSealedProbe() {
	if e.sealed != nil {
		e.sealed.Close()
	}
}
