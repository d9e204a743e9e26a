package words

import "github.com/keyferry/keyferry/cluster"

// escrowMark is the state of a copy in escrow.
func escrowMark(state cluster.EscrowVerdict) Mark {
	switch state {
	case cluster.EscrowVerified:
		return Mark{OK, "ok", "Verified"}
	case cluster.EscrowSelfVerified:
		return Mark{OK, "ok", "Verified by its own node"}
	case cluster.EscrowFailed:
		return Mark{Bad, "bad", "Failed"}
	}
	return Mark{Warn, "wait", "Not verified"}
}
