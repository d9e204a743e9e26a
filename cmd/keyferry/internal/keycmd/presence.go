package keycmd

import (
	"context"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
)

// A slotList returns the slots of the cluster. The API has one state for a key in a closed slot and on a node without that slot, so tables
// need the slots to tell these apart.
type slotList func() []model.Slot

// slotsOnDemand asks the node for the slots once, and only if a table needs them.
func slotsOnDemand(ctx context.Context, a *base.App) slotList {
	return sync.OnceValue(func() []model.Slot {
		list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
		if err != nil {
			a.Note(`Warning: "slot closed" can also mean that a node does not have the slot, because the slots cannot be listed: ` + err.Error())
		}
		return list.Slots
	})
}

// presence returns the state of a key on a node, in the words of WebConf.
func (list slotList) presence(k *coverage.KeyCoverage, node string) string {
	lacksNode := func(s model.Slot) bool { return s.Label == k.Slot && s.Seats[node].Node == "" }
	if k.Nodes[node] == coverage.SlotDown && slices.ContainsFunc(list(), lacksNode) {
		return "no slot"
	}
	return base.PresenceWord(k.Nodes[node])
}
