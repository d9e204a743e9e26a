package coverage

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Losses describes what the cluster would lose with a node, according to the replicated state.
type Losses struct {
	Node    string       `json:"node"`
	Member  bool         `json:"member"`
	Answers bool         `json:"answers"` // whether the node is online
	Owner   bool         `json:"owner"`   // no other node that is online holds the owner key
	Slots   []LossesSlot `json:"slots"`   // the slots in which it has a token
	Keys    int          `json:"keys"`    // the number of its keys, in all slots
	Alone   int          `json:"alone"`   // how many of them have no usable copy on another node, and are not to be destroyed
	Apps    []string     `json:"applications"`

	Loss     string `json:"loss,omitempty"`     // the ID that the removal needs as accept_loss if a key would have no copy and no backup
	Indirect int    `json:"indirect,omitempty"` // the number of further keys whose last backup or master escrow key is on the node
}

// LossesSlot is one token of the node.
type LossesSlot struct {
	Slot   string   `json:"slot"`
	Keys   int      `json:"keys"`
	Alone  int      `json:"alone"`
	Shared bool     `json:"shared"` // custodians share its code, which is lost with the node
	Others []string `json:"others"` // nodes that have the slot, too

	Incomplete bool `json:"listing_incomplete,omitempty"` // its HSM does not list all objects, so the token may have further keys
}

func Lost(s *state.State, name string) Losses {
	_, member := s.Nodes[name]
	l := Losses{Node: name, Member: member, Slots: []LossesSlot{}, Apps: []string{}}
	if member {
		l.Loss, l.Indirect = fsm.LossWithNode(s, name)
	}
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		seat, ok := s.Slots[label].Seats[name]
		if !ok {
			continue
		}
		one := LossesSlot{Slot: label, Shared: seat.Mode == model.Shared || seat.Next > 0, Others: []string{}}
		one.Incomplete = s.Keys[label][name].Incomplete
		for _, other := range slices.Sorted(maps.Keys(s.Slots[label].Seats)) {
			if other != name {
				one.Others = append(one.Others, other)
			}
		}
		one.Keys = s.Keys[label][name].List().Len()
		one.Alone = len(s.Copies(label).OnlyOn(name))
		l.Slots = append(l.Slots, one)
		l.Keys, l.Alone = l.Keys+one.Keys, l.Alone+one.Alone
	}
	for _, app := range slices.Sorted(maps.Keys(s.Apps)) {
		if nodes := s.Apps[app].Nodes; len(nodes) == 1 && nodes[0] == name {
			l.Apps = append(l.Apps, app)
		}
	}
	return l
}
