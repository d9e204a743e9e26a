// Package cluster replicates the state that all Keyferry nodes share, with Raft.
//
// A Cluster is one node's part in the Raft group: it serves the state from memory, proposes commands (through the leader,
// wherever that is) and keeps the Raft membership in step with the nodes that the state names. A Link is the mutual TLS
// connection between nodes, and the channel by which a new node joins.
//
// The state and its commands live in package [fsm]. DESIGN.md gives the reasons for the design.
package cluster
