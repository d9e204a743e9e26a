package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file has the checks that package cluster runs before it gives a command to Raft.

// CheckPolicies returns the error with which the policies would refuse a command now. It uses up no approval.
func CheckPolicies(s *state.State, cmd commands.Command, m model.Meta) error {
	scratch := *s
	return passPolicies(&scratch, cmd, m)
}

// CheckForce checks whether the actor may force a node to continue alone, and whether enough people have agreed.
func CheckForce(s *state.State, cmd *commands.ForceRule, m model.Meta) error {
	return model.Check(authorize(s, cmd, m), forceAgreed(cmd, s, m))
}
