package change

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/local"
)

// ShowSteps adds to the review of a new recovery code or of other cards the steps that will finish that change.
func ShowSteps(caller callers.Caller, p Plan) {
	for _, t := range p.Another {
		local.Show(caller, local.Consequence{Kind: local.Next, Subject: "After this change", Text: t.Text})
	}
}

// ShowChoice adds to the review of a choice of cards which of them count as one person, and what the loss of one would cost.
// v has the registered cards, and names the chosen ones.
func ShowChoice(caller callers.Caller, s *state.State, v backups.CardsView, need int, names []string) {
	v.Need = need
	v.Cards = slices.Clone(v.Cards)
	for i, k := range v.Cards {
		v.Cards[i].Used = slices.ContainsFunc(names, func(name string) bool {
			card, err := backups.FindCard(s, name)
			return err == nil && card.Check() == k.Check
		})
	}

	for _, holder := range v.Holders() {
		var checks []string
		for _, k := range v.Cards {
			if k.Used && k.Holder == holder {
				checks = append(checks, k.Check)
			}
		}
		if len(checks) > 1 {
			local.Show(caller, local.Consequence{Kind: local.Keys, Subject: "Cards of " + holder, Text: "These count as one person: " + text.And(checks)})
		}
	}

	if risk := OneLoss(v); risk != "" {
		local.Show(caller, local.Consequence{Kind: local.Keys, Subject: "One lost card", Text: risk})
	}
}
