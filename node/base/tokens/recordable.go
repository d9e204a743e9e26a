// This file checks whether the cluster can record a token, before anything is done to that token.

package tokens

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// CheckRecordable builds the record that a node sends for a token in a slot, and validates it as the cluster does.
func CheckRecordable(slot, module string, token hsm.TokenInfo) error {
	put := commands.PutSeat{Slot: slot, Seat: model.Seat{
		Module:  module,
		Serial:  token.Serial,
		Mode:    model.Manual,
		State:   model.Active,
		MinCode: token.MinCode,
		MaxCode: token.MaxCode,
	}}
	if err := put.Validate(); err != nil {
		return fmt.Errorf("the cluster cannot record this token: %w", err)
	}
	return nil
}
