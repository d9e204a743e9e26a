// Package inventory lists all keys, certificates and HSMs of a cluster in one file, as CSV or CycloneDX. It reads only a situation, so it
// stores nothing, and has nothing of the isolated slots that the situation hides. Its time is linear in keys times nodes.
package inventory

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/status/situation"
)

// An Inventory is what one node knows at one moment.
type Inventory struct {
	Cluster, ClusterID string
	Node, Version      string // the node that has made it, and its program
	Time               time.Time

	Keys         []Key         // by slot and label
	Certificates []Certificate // those of the keys, those without a key, and those that were signed for others
	Gaps         []string      // sentences that say which certificates may be missing
	Tokens       []*Token      // by slot and node
}

// A Token is the token that a node has in a slot.
type Token struct {
	Slot, Node    string
	Label, Serial string
	Level         int // its security level; 0 if it has none

	Manufacturer, Model, Firmware string // as its node has last seen them; empty if it never has

	Unchecked string // why its content is only as it was last seen; empty if the node is reading it
}

// New returns the inventory of a situation. devices must be from the same view of the state.
func New(s *situation.Situation, devices hsms.Overview, version string) Inventory {
	inv := Inventory{Cluster: s.State.Cluster.Name, ClusterID: s.State.Cluster.ID, Node: s.Node, Version: version, Time: s.Now}
	inv.Tokens = listTokens(s, devices)
	inv.Keys = listKeys(s, inv.Tokens)
	inv.Certificates, inv.Gaps = listCertificates(s, inv.Keys)
	return inv
}

// listTokens returns the tokens of all slots.
func listTokens(s *situation.Situation, devices hsms.Overview) (list []*Token) {
	type place struct{ slot, node string }
	described := map[place]Token{}
	for _, h := range devices.HSMs {
		for _, t := range h.Tokens {
			d := Token{Label: t.Label, Manufacturer: t.Manufacturer, Model: t.Model, Firmware: t.Firmware}
			if t.Model == "" && t.Label != "" { // a stored report of an earlier version describes only the module
				d = Token{Label: t.Label, Manufacturer: h.Manufacturer, Model: h.Model, Firmware: h.Firmware}
			}
			described[place{t.Slot, h.Node}] = d
		}
	}

	for _, slot := range slices.Sorted(maps.Keys(s.State.Slots)) {
		seats := s.State.Slots[slot].Seats
		for _, node := range slices.Sorted(maps.Keys(seats)) {
			t := described[place{slot, node}]
			t.Slot = slot
			t.Node = node
			t.Serial = seats[node].Serial
			t.Level = seats[node].Level
			t.Unchecked = whyUnchecked(s, slot, node)
			list = append(list, &t)
		}
	}
	return list
}

// whyUnchecked returns why the cluster's record of a token may be out of date, or "".
func whyUnchecked(s *situation.Situation, slot, node string) string {
	seen := s.Seen[node]
	held := s.State.Keys[slot][node]
	overdue := func(o acts.Overdue) bool { return o.What == acts.DueKeys && o.Name == slot }
	switch {
	case !seen.Answers:
		return "its node cannot be reached"
	case s.State.Slots[slot].Seats[node].State != model.Active:
		return "its slot is closed"
	case !s.Status.Quorum:
		return "the cluster has no majority, so changes are not reported"
	case held.Reported.IsZero(), slices.ContainsFunc(seen.Health.Overdue, overdue):
		return "its node has not listed its keys"
	case held.Incomplete, seen.Health.Unlisted[slot] > 0:
		return "it may have keys that are not listed"
	}
	return ""
}

// note says why a token was not checked. It is empty if it was.
func (t *Token) note() string {
	if t.Unchecked == "" {
		return ""
	}
	return "The token was not checked: " + t.Unchecked + "."
}

// name returns what people call the token's device.
func (t *Token) name() string { return cmp.Or(t.Model, "Token "+t.Serial) }

// timestamp formats a time as RFC 3339, or as "" if it is not known.
func timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

func yesNo(is bool) string {
	if is {
		return "yes"
	}
	return "no"
}
