// Package cluster is the area for what all nodes agree on. It has the state machine, fsm. The package cluster at the top of the
// module replicates that with Raft.
package cluster
