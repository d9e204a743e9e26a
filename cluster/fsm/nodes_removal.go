package fsm

// These functions tell package cluster whether a command removes a node, because a voter may have to lose its vote before that.

// NodeRemovedBy returns the node that a command may remove, or "".
func NodeRemovedBy(s *State, cmd Command, m Meta) string {
	asked := cmd
	if vote, approves := cmd.(*Approve); approves {
		asked = s.Approvals[vote.ID].Asks()
	}
	if remove, removes := asked.(*RemoveNode); removes && s.authorize(cmd, m) == nil {
		return remove.Node
	}
	return ""
}

// WouldRemove reports whether a command would remove a node now, and is not refused or left waiting for further approvals.
func WouldRemove(s *State, node string, cmd Command, m Meta) bool {
	after, _ := Next(s.scratchCopy(), s.Index+1, &LogEntry{Kind: cmd.Kind(), Meta: m, Command: cmd})
	_, stays := after.Nodes[node]
	return !stays
}
