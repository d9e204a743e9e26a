package cluster

import "github.com/keyferry/keyferry/cluster/model"

// The limits of replication. Those of the state are in package fsm.
const (
	// maxForward bounds the body of a forwarded command: a command, its envelope and its actor.
	maxForward = model.MaxCommand + 4<<10

	// maxAnswer bounds the leader's answer to a forwarded command: an index and an error message.
	maxAnswer = 64 << 10

	// maxVoters: a quorum of 3 in 5 survives two failures; more voters only make each commit slower.
	maxVoters = 5
)
