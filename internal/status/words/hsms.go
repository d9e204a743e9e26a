package words

import "github.com/keyferry/keyferry/node/hsms"

// hsmMark is whether an HSM works.
func hsmMark(h hsms.HSM) Mark {
	switch {
	case h.Offline:
		return Mark{Mute, "unknown", "Node offline"}
	case h.Disabled:
		return Mark{Mute, "none", "Disabled"}
	case !h.Up:
		return Mark{Bad, "bad", "Not connected"}
	}
	return Mark{OK, "ok", "Connected"}
}

// connectedMark is whether a token can be reached, and used.
func connectedMark(h hsms.HSM, t hsms.Token) Mark {
	switch {
	case h.Offline:
		return Mark{Mute, "unknown", "Unknown"}
	case !t.Connected:
		return Mark{Bad, "bad", "Not connected"}
	case t.Open:
		return Mark{OK, "ok", "Connected, active"}
	case t.Slot == "" && !t.Admin:
		return Mark{Mute, "free", "Connected, not used"}
	}
	return Mark{Warn, "wait", "Connected, closed"}
}
