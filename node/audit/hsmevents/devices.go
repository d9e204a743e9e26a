package hsmevents

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/store"
)

// A Device is what a token has last said about itself. The node keeps it, so that it can also describe a token that is in a safe.
type Device struct{ Manufacturer, Model, Firmware string }

func deviceOf(t hsm.TokenInfo) Device { return Device{t.Manufacturer, t.Model, t.Firmware} }

// Devices are those of the tokens that a node uses.
type Devices struct{ tokens map[string]tokenRecord }

// LastSeen returns the devices that a node's watcher has stored.
func LastSeen(s *store.Store) (Devices, error) {
	rec, err := store.Get[record](s, store.Notices, recordName)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return Devices{}, fmt.Errorf("reading the record of HSM events: %w", err)
	}
	return Devices{rec.Tokens}, nil
}

// Of returns the device of a slot's token. It is zero if the node has never seen the token.
func (d Devices) Of(slot, module, serial string) Device {
	return d.tokens[Token{Slot: slot, Module: module, Serial: serial}.name()].Device
}
