package base

import "github.com/keyferry/keyferry/node/coverage"

// PresenceWord returns the state of a key on a node, in the words of WebConf.
func PresenceWord(p coverage.Presence) string {
	if p == coverage.SlotDown {
		return "slot closed"
	}
	return string(p)
}
