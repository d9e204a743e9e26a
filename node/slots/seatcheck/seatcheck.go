// Package seatcheck checks whether the cluster can record a token, before anything is done to that token.
package seatcheck

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/hsm"
)

// Check builds the record that a node sends for a token in a slot, and validates it as the cluster does.
func Check(slot, module string, token hsm.TokenInfo) error {
	put := fsm.PutSeat{Slot: slot, Seat: fsm.Seat{
		Module:  module,
		Serial:  token.Serial,
		Mode:    fsm.Manual,
		State:   fsm.Active,
		MinCode: token.MinCode,
		MaxCode: token.MaxCode,
	}}
	if err := put.Validate(); err != nil {
		return fmt.Errorf("the cluster cannot record this token: %w", err)
	}
	return nil
}
