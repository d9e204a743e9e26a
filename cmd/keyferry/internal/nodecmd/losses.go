package nodecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

func indirectLoss(l api.NodeLosses) string {
	return fmt.Sprintf("%s has the last backup or the master escrow key for %s that no working token holds.", l.Node, base.Count(l.Indirect, "key"))
}

// showLosses is "nodes show --losses".
func showLosses(ctx context.Context, a *base.App, node string) error {
	l, err := api.GetNodeLosses.Call(ctx, a.Client(), api.NodeRef{Node: node})
	if err != nil {
		return err
	}
	if !l.Member {
		return fmt.Errorf("there is no node %q in this cluster", l.Node)
	}
	return a.Print(l, func(row func(...any)) { lossRows(l, row) })
}

func lossRows(l api.NodeLosses, row func(...any)) {
	row("SLOT", "KEYS", "ONLY HERE", "OTHER NODES", "CODE", base.IfEmpty("No slots were found on this node."))
	for _, s := range l.Slots {
		code := "not shared"
		if s.Shared {
			code = "shared by custodians, lost with the node"
		}
		row(s.Slot, s.Keys, s.Alone, cmp.Or(strings.Join(s.Others, ", "), "none"), code)
	}

	for _, s := range l.Slots {
		if s.Incomplete {
			row("Its HSM does not list all objects of slot " + s.Slot + ", so the token may have further keys.")
		}
	}
	for _, s := range catalog.Sentences(l.BackedUp) {
		row(s + ".")
	}

	if l.Indirect > 0 {
		row(indirectLoss(l))
	}
	if l.Owner {
		row("No other node that is online has the owner key. Without it no node can join.")
	}
	if len(l.Apps) > 0 {
		row("Applications that run only on this node: " + strings.Join(l.Apps, ", "))
	}
}
