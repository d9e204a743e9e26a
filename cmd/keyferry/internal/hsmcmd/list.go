package hsmcmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/spf13/cobra"
)

func hsmList(a *base.App) *cobra.Command {
	var q api.ListHSMsRequest
	c := &cobra.Command{
		Use:   "list",
		Short: "List the HSMs of all nodes with their slots, and what each needs next",
		Args:  cobra.NoArgs,
		RunE:  base.Call(a, api.ListHSMs, base.FromArgs(func([]string) api.ListHSMsRequest { return q }), hsmTable),
	}
	c.Flags().BoolVar(&q.Refresh, "refresh", false, "have all nodes ask their HSMs first")
	return c
}

func hsmTable(o hsms.Overview, row func(...any)) {
	row("NODE", "HSM", "SLOT", "TOKEN", "STATE", "NEXT STEP")
	todo := func(n *hsms.Next) string {
		if n == nil {
			return ""
		}
		return n.Text
	}

	for _, h := range o.HSMs {
		state := "connected"
		switch {
		case h.Offline && h.Told.IsZero():
			state = "node offline"
		case h.Offline:
			state = "node offline, last reported " + h.Told.UTC().Format(time.RFC3339)
		case h.Disabled:
			state = "disabled"
		case !h.Up:
			state = "not connected: " + h.Problem
		}

		name := strings.TrimSpace(h.Manufacturer + " " + h.Model + " " + h.Firmware)
		row(h.Node, fmt.Sprintf("%s (%s)", h.Module, base.OrDash(name)), "", "", state, todo(h.Next))
		for _, t := range h.Tokens {
			slot := base.OrDash(t.Slot)
			state := "not connected"
			switch {
			case h.Offline:
				state = "unknown"
			case t.Open:
				state = "active"
			case t.Connected:
				state = "closed"
			}

			if t.Admin {
				slot = "(identity of the node)"
			}
			row("", "", slot, tokenName(t), state, todo(t.Next))
		}
	}

	if o.Slots > 0 { // it counts only the tokens of slots
		row(o.Text())
	}
}

// tokenName returns the serial number of a token. One without a slot also gets its label, by which people know it.
func tokenName(t hsms.Token) string {
	if t.Slot != "" || t.Admin || t.Label == "" {
		return t.Serial
	}
	return t.Serial + " (" + t.Label + ")"
}
