package words

import "github.com/keyferry/keyferry/node/hsms"

// hsmMark is whether an HSM works.
func hsmMark(h hsms.HSM) Mark {
	switch {
	case h.Offline:
		return Mark{"mute", "unknown", "Node offline"}
	case h.Disabled:
		return Mark{"mute", "none", "Disabled"}
	case !h.Up:
		return Mark{"bad", "bad", "Not connected"}
	}
	return Mark{"ok", "ok", "Connected"}
}

// connectedMark is whether a token can be reached, and used.
func connectedMark(h hsms.HSM, t hsms.Token) Mark {
	switch {
	case h.Offline:
		return Mark{"mute", "unknown", "Unknown"}
	case !t.Connected:
		return Mark{"bad", "bad", "Not connected"}
	case t.Open:
		return Mark{"ok", "ok", "Connected, active"}
	case t.Slot == "" && !t.Admin:
		return Mark{"mute", "free", "Connected, not used"}
	}
	return Mark{"warn", "wait", "Connected, closed"}
}
