package base

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/slots"
)

// WarnOfEscrow warns if the escrow copy of a key cannot be relied on yet.
func (a *App) WarnOfEscrow(ctx context.Context, slot, key string) {
	d, err := api.GetKey.Call(ctx, a.Client(), api.KeyRef{Slot: slot, Key: key})
	if err != nil {
		fmt.Fprintln(a.Err, `It is not known whether the copy in escrow is verified: see "keyferry escrow".`)
	} else if warning := d.EscrowCopy.Warning(); warning != "" {
		fmt.Fprintln(a.Err, Printable(warning))
	}
}

// MemberStatus returns the status of a node that knows its cluster.
func (a *App) MemberStatus(ctx context.Context) (api.Status, error) {
	s, err := api.GetStatus.Call(ctx, a.Client(), api.None{})
	if err == nil && !s.Member {
		err = errors.New(`this node does not take part in a cluster. "keyferry status" says what to do`)
	}
	return s, err
}

// LackingSlots returns the labels of the slots in which a node has no token.
func LackingSlots(list api.ListSlotsResponse) (labels []string) {
	for _, s := range list.Slots {
		// The node may have a token in the slot that the cluster has not recorded yet.
		returns := slices.ContainsFunc(list.Here, func(v slots.View) bool { return v.Label == s.Label })
		if _, has := s.Seats[list.Node]; !has && !returns {
			labels = append(labels, s.Label)
		}
	}
	return labels
}
