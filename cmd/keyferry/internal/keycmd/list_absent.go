package keycmd

import (
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// The values of --show for keys that no node has, or is to have.
const (
	showVanished  = "vanished"
	showDestroyed = "destroyed"
)

// listAbsent lists the vanished or the destroyed keys of a slot, or of all slots if slot is empty.
func listAbsent(a *base.App, c *cobra.Command, show, slot string) error {
	for _, flag := range []string{"node", "text", "certificates"} {
		if c.Flags().Changed(flag) {
			return base.UsageError("--show %s and --%s cannot be used together", show, flag)
		}
	}

	if show == showVanished {
		list, err := api.ListVanishedKeys.Call(c.Context(), a.Client(), api.Page{})
		list = slices.DeleteFunc(list, func(v model.Vanished) bool { return slot != "" && v.Slot != slot })
		return showAbsent(a, c, slot, list, err, vanishedTable)
	}

	list, err := api.ListDestroyedKeys.Call(c.Context(), a.Client(), api.Page{})
	list = slices.DeleteFunc(list, func(d model.Destruction) bool { return slot != "" && d.Slot != slot })
	return showAbsent(a, c, slot, list, err, destroyedTable)
}

// showAbsent prints a list. An empty one must not be the answer for a mistyped slot, whose name the node then refuses.
func showAbsent[T any](a *base.App, c *cobra.Command, slot string, list []T, err error, table func([]T, func(...any))) error {
	if err == nil && len(list) == 0 && slot != "" {
		_, err = api.ListWaitingKeys.Call(c.Context(), a.Client(), api.ListWaitingKeysRequest{Slot: slot})
	}
	return a.Show(list, err, func(row func(...any)) { table(list, row) })
}
