package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func putAppRules(c *commands.PutApp) Rules {
	return scriptable(scope{Slots: c.App.Slots, Nodes: c.App.Nodes}, noEffects)
}

// putAppAllowed wants more of who decides who gets codes.
func putAppAllowed(c *commands.PutApp, s *state.State, m model.Meta) error {
	if !s.HandsOut(c.App) {
		return nil
	}
	if err := state.Authorize(s, m.Actor, m.Node, model.MayManageCodes, ""); err != nil {
		return model.Refuse("codes-again", c.App.Name, model.LegacyValue{Value: model.AsError(err).Reason, Text: model.AsError(err).LegacySentence()})
	}
	return model.CheckEach(c.App.Slots, s.CheckDisclosure)
}

func removeAppRules() Rules { return scriptable(noScope, noEffects) }
func reportRunRules() Rules { return report(noScope) }
func takeTurnRules() Rules  { return report(noScope) }
