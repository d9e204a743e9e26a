package rules

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// Permission is what the actor of cmd needs.
func Permission(cmd commands.Command) model.Permission {
	return cmp.Or(commands.Kinds[cmd.Kind()].May, Of(cmd).may)
}

// SlotOf is the label of the slot for which a role is enough to send cmd, or "".
func SlotOf(cmd commands.Command) string { return Of(cmd).Slot }
