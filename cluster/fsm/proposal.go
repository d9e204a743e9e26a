package fsm

// This file has the checks that package cluster runs before it gives a command to Raft.

// Validate checks the form of a command and of its actor. It needs no State.
func Validate(cmd Command, actor Actor) error { return check(actor.validate(), cmd.validate()) }

// ValidateRequest checks the form of the IDs that come with a command: that of the request, and that of an accepted loss.
func ValidateRequest(id, loss string) error {
	return check(checkBlob("request id", id, maxRequestID), checkLossID(loss))
}

// CheckPolicies returns the error with which the policies would refuse a command now. It uses up no approval.
func CheckPolicies(s *State, cmd Command, m Meta) error {
	scratch := *s
	return scratch.passPolicies(cmd, m)
}

// CheckForce checks whether the actor may force a node to continue alone, and whether enough people have agreed.
func CheckForce(s *State, cmd *ForceRule, m Meta) error {
	return check(s.authorize(cmd, m), cmd.agreed(s, m))
}
