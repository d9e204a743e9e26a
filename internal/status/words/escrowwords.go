package words

import "github.com/keyferry/keyferry/cluster"

// escrowMark is the state of a copy in escrow.
func escrowMark(state cluster.EscrowVerdict) Mark {
	switch state {
	case cluster.EscrowVerified:
		return Mark{"ok", "ok", "Verified"}
	case cluster.EscrowSelfVerified:
		return Mark{"ok", "ok", "Verified by its own node"}
	case cluster.EscrowFailed:
		return Mark{"bad", "bad", "Failed"}
	}
	return Mark{"warn", "wait", "Not verified"}
}
