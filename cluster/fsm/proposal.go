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
	return model.Check(authorize(s, cmd, m), checkForceAgreed(cmd, s, m))
}

// NodeRemovedBy returns the node that a command may remove, or "". A voter may have to lose its vote before that.
func NodeRemovedBy(s *state.State, cmd commands.Command, m model.Meta) string {
	asked := cmd
	if vote, approves := cmd.(*commands.Approve); approves {
		asked = commands.Requested(s.Approvals[vote.ID])
	}
	if remove, removes := asked.(*commands.RemoveNode); removes && authorize(s, cmd, m) == nil {
		return remove.Node
	}
	return ""
}

// WouldRemove reports whether a command would remove a node now, and is not refused or left waiting for further approvals.
func WouldRemove(s *state.State, node string, cmd commands.Command, m model.Meta) bool {
	after, _ := Next(s.ScratchCopy(), s.Index+1, &commands.LogEntry{Kind: cmd.Kind(), Meta: m, Command: cmd})
	_, stays := after.Nodes[node]
	return !stays
}
