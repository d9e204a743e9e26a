package slotpages

import (
	"cmp"

	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// newCodeHolders returns, for a page of tokens, who holds the authentication code of each.
func newCodeHolders(v *situation.Situation, r listing.Request) listing.List[custody.HeldCode] {
	return listing.New(r, custody.CustodyMap(v.State), base.SlotRows, []listing.Column[custody.HeldCode]{
		{Title: "Slot", Key: "slot", Compare: func(a, b custody.HeldCode) int { return listing.CompareNames(a.Slot, b.Slot) }},
		{Title: "Node", Key: "node", Compare: func(a, b custody.HeldCode) int { return cmp.Compare(a.Node, b.Node) }},
		{Title: "Who holds the authentication code"},
		{Title: "Last changed", Class: "extra", Key: "set", Compare: func(a, b custody.HeldCode) int { return a.CodeSince.Compare(b.CodeSince) }},
		{Title: "Next replacement", Class: "extra"},
		{Title: "Last activated", Class: "extra", Key: "activated", Compare: func(a, b custody.HeldCode) int { return a.Opened.Compare(b.Opened) }},
	}...)
}
