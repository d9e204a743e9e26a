// This file lets a node have its health checked at once. The others then know what is left of its jobs, should it die in the next moment.

package node

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/node/base/acts"
)

const (
	announcePath    = "/node/v1/announce"
	announceTimeout = time.Second

	// maxWitnesses bounds the checks for each turn of a job in a large cluster. The other nodes follow within a pollInterval.
	maxWitnesses = 4
)

// announce returns once some other nodes have checked the health of this one, or have had the time to.
func (p *Peers) announce(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()

	nodes := slices.Sorted(maps.Keys(p.m.State().Nodes))
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return node == p.m.Name() || !p.Answers(node) })

	var asked sync.WaitGroup
	for _, node := range nodes[:min(len(nodes), maxWitnesses)] {
		asked.Go(func() {
			if err := p.Post(ctx, node, announcePath, struct{}{}, new(struct{})); err != nil {
				p.m.log.Debug("a node was not told of a job", "node", node, "error", err)
			}
		})
	}
	asked.Wait()
}

// serveAnnounce checks the health of the node that asks.
func (p *Peers) serveAnnounce(w http.ResponseWriter, r *http.Request) {
	node := link.PeerOf(r)
	if _, member := p.m.State().Nodes[node]; member && node != p.m.Name() {
		p.poll(r.Context(), node)
	}
	acts.Respond(w, http.StatusOK, struct{}{})
}
