package node

import (
	"github.com/keyferry/keyferry/internal/peer/sealedprobe"
	"github.com/keyferry/keyferry/node/store"
)

// showSealed has a sealed member answer at its address for other nodes, so that nobody restores its cluster from a backup. The
// member ends that when it begins to listen there.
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

// endSealed frees the address at which a sealed node has answered. It can be repeated.
func (e *Entrance) endSealed() {
	if e.sealed != nil {
		e.sealed.Close()
	}
}
