// A node that is behind can refuse a request wrongly, for example because it has not yet heard of a new right. This file finds the
// nodes that may overrule such a refusal. They need newer metadata and contact with a majority, so that no outdated node can
// overrule a revocation.

package failover

import (
	"context"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// dependsOnMetadata reports whether a node can give this refusal because it has not yet applied a change of the cluster's metadata.
func dependsOnMetadata(c p11client.Code) bool {
	return slices.Contains([]p11client.Code{p11client.UnknownClient, p11client.Expired, p11client.Suspended,
		p11client.RightDenied, p11client.KeyDenied, p11client.UseDenied}, c)
}

// nodesAhead returns those of nodes that are in contact with a majority, and have newer metadata than refuser.
func nodesAhead(ctx context.Context, refuser *node, nodes []*node) []*node {
	welcomes := make([]p11client.Welcome, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		if _, down := n.downFor(); n != refuser && !down {
			wg.Go(func() { welcomes[i], _ = n.hello(ctx, quickTimeout) })
		}
	}
	wg.Wait()
	if !slices.ContainsFunc(welcomes, func(w p11client.Welcome) bool { return w.Current }) {
		return nil
	}

	// The refuser is asked last. Otherwise it would appear to be behind in a cluster that is merely busy.
	ofRefuser, err := refuser.hello(ctx, quickTimeout)
	if err != nil && !isRefusal(err) {
		return nil
	}

	var ahead []*node
	for i, w := range welcomes {
		if w.Current && w.Index > ofRefuser.Index {
			ahead = append(ahead, nodes[i])
		}
	}
	return ahead
}
