// Package failover makes the nodes of a cluster look like one PKCS#11 slot. It spreads requests over them, and hides nodes that fail.
//
// It runs in the agent: the process on a client machine that answers the calls which programs make to the PKCS#11 module. Each node
// is a server with its own HSM. Keys are copied between those HSMs, so a new key may not be on all of them yet. The nodes also
// replicate their metadata, whose version is a number called the index. A node with a lower index is behind.
//
//   - A request that changes nothing, such as a signature, goes to the next node when one fails or is late: request.go, choose.go,
//     retries.go.
//   - A request that changes objects stays on one node, unless it is certain that the node did nothing: change.go.
//   - The object listings of the nodes are cached and merged, so that a node that is behind does no harm: listing.go, cache.go,
//     combine.go.
//   - Each node has a connection pool and a health check: node.go, exchange.go, watch.go.
package failover
