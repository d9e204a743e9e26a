// Package peer is the area for what nodes exchange outside Raft: forwarded console requests, replay protection, and evidence that
// a node is a member. Package cluster/link has the connections.
package peer
