package situation

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

// This file is the one place that decides whether a key can be used. The verdict, the alerts, the metrics and the forecast all ask it.

// A keyUse says whether some node can use a key, and otherwise why not.
type keyUse int

const (
	usable   keyUse = iota
	resting         // it is only in a slot that is closed on purpose
	waiting         // it is only in a slot that waits to be activated
	unusable        // for any other reason
)

// useOf rates the keys of a slot that exactly the holders had when their tokens were last listed.
func (v *Situation) useOf(label string, tokens Tokens, holders []string) keyUse {
	var rests, isNeeded, waits bool
	for _, t := range tokens {
		switch {
		case !slices.Contains(holders, t.Node):
		case t.Active():
			return usable
		case t.Resting:
			rests = true
		default:
			isNeeded = true
			waits = waits || (t.Online && t.State == model.Down)
		}
	}

	switch {
	// One token that is closed on purpose does not excuse the failure of the others, unless nothing needs the slot.
	case rests && (!isNeeded || v.isIdleRoot(label)):
		return resting
	case waits:
		return waiting
	}
	return unusable
}

// A holding has keys of a slot that are on the same nodes.
type holding struct {
	slot    string
	tokens  Tokens // of the slot
	holders []string
	keys    []*coverage.KeyCoverage
}

// holdings joins the keys that share their list of holders in a coverage.Cache, so that the tokens are visited once for thousands of keys.
func (v *Situation) holdings() (list []*holding) {
	type identity struct {
		slot    string
		holders *string
	}
	known := map[identity]*holding{}
	tokens := map[string]Tokens{}

	for i := range v.Coverage {
		k := &v.Coverage[i]
		if len(k.Holders) == 0 {
			continue
		}

		id := identity{k.Slot, &k.Holders[0]}
		h := known[id]
		if h == nil {
			if tokens[k.Slot] == nil {
				tokens[k.Slot] = v.Tokens(k.Slot)
			}
			h = &holding{slot: k.Slot, tokens: tokens[k.Slot], holders: k.Holders}
			known[id] = h
			list = append(list, h)
		}
		h.keys = append(h.keys, k)
	}

	return list
}

// held returns the tokens that have the keys.
func (h *holding) held() Tokens {
	return h.tokens.Where(func(t Token) bool { return slices.Contains(h.holders, t.Node) })
}

// needed returns the keys of a holding, without those that are meant to go.
func (v *Situation) needed(h *holding) (keys []coverage.KeyName) {
	for _, k := range h.keys {
		if _, ordered := v.State.Destruction(k.Slot, k.Key.Fingerprint); !ordered && !k.Leaves() {
			keys = append(keys, k.Key)
		}
	}
	return keys
}

// usableOnlyOn returns, by node and slot, the keys that no other node can use now.
func (v *Situation) usableOnlyOn() map[string]map[string][]coverage.KeyName {
	byNode := map[string]map[string][]coverage.KeyName{}
	for _, h := range v.holdings() {
		active := h.held().Where(Token.Active)
		if len(active) != 1 {
			continue
		}

		node := active[0].Node
		if byNode[node] == nil {
			byNode[node] = map[string][]coverage.KeyName{}
		}
		byNode[node][h.slot] = append(byNode[node][h.slot], v.needed(h)...)
	}
	return byNode
}
