package base

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/slots"
)

// AbilityWord says whether a token has passed a step of the self-test.
func AbilityWord(b hsm.Ability) string {
	switch {
	case !b.OK:
		return "no: " + b.Why()
	case b.Note != "":
		return "yes: " + b.Note
	}
	return "yes"
}

// StoredMode is the name of the authentication mode that the API calls slots.Kept.
const StoredMode = "stored"

// ModeWord returns the name of an authentication mode for people.
func ModeWord(mode string) string {
	if mode == slots.Kept {
		return StoredMode
	}
	return mode
}

// SlotStateWord returns the state of a token for people.
func SlotStateWord(state model.SeatState) string {
	if state == model.Down {
		return "closed"
	}
	return string(state)
}

// TokenState returns the state of a token. What an offline node reported last may no longer hold.
func TokenState(t model.Seat, online bool) string {
	if !online {
		return "node offline"
	}
	return SlotStateWord(t.State)
}

// TokenMode returns the authentication mode of a token for people.
func TokenMode(t model.Seat) string { return ModeWord(slots.SeatView(t).AuthMode()) }
