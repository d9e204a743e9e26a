package node

import (
	"github.com/keyferry/keyferry/internal/peer/sealedprobe"
	"github.com/keyferry/keyferry/node/store"
)

// showSealed makes a sealed member answer probes at its peer address, so that its cluster is not restored from a backup. The
// member stops that before it listens there.
func (n *Node) showSealed() {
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
	n.entrance.tasks.Go(func() { sealedprobe.Answer(ln, rec.Cluster) })
}

// endSealed closes the probe listener. It is idempotent.
func (e *Entrance) endSealed() {
	if e.sealed != nil {
		e.sealed.Close()
	}
}
