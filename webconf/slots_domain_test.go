package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/keys/domains"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/slots"
)

// domainPages returns the page of a key domain with each form, and without one.
func domainPages(v *situation.Situation, text string) (list []page) {
	for _, step := range []string{domains.Create, domains.Join, domains.Relock, domains.Replace, domains.AddSpare, domains.RemoveSpare, ""} {
		d := domains.View{Slot: "payments", Opens: step != domains.Relock}
		if step != "" {
			d.Needs = map[string]domains.Needs{step: {Officer: true, Code: true, Previous: step == domains.Relock, Spare: step == domains.Relock}, domains.AddSpare: {}}
		}
		if step != domains.Create {
			d.Check, d.Domain = "0123 4567 89ab cdef", cluster.Domain{Created: v.Now, By: "account/alice", Node: v.Node}
			d.Spare, d.Risk = &domains.Spare{Check: d.Check, Created: v.Now}, text
			d.Offer = "After 12:15 UTC, a token needs the recovery code to join."
			d.Tokens = []domains.Seat{{Node: "node1", Joined: true, Check: d.Check}, {Node: "node2", Joined: true, Exposed: 2}, {Node: "node3", Problem: text}}
		}
		list = append(list, newDomainView(v, d, step).page(newForm("domain", nil)))
	}
	for _, w := range []wrappingKeyView{{WrappingView: slots.WrappingView{Slot: "payments", Problem: "the slot is closed"}},
		{Choices: []choice{{Value: "yubihsm:0010", Words: "yubihsm:0010"}}, WrappingView: slots.WrappingView{Slot: "payments", Name: "yubihsm:0010",
			Holders: "Ann", Tokens: []slots.WrappingToken{{Node: "node1", Proved: true}, {Node: "node2", Problem: "it has another key"}}}}} {
		w.Path = wrappingKeyPath(w.Slot)
		list = append(list, w.page(newForm("wrapping", nil)))
	}
	shown := newDomainView(v, domains.View{Slot: "payments"}, "")
	shown.NewSpare = "0123-4567-89AB-CDEF-GHJK-MNPQ-RSTV-WXYZ"
	return append(list, shown.page(nil))
}
