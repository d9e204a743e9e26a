package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// acceptRiskRules treats an acceptance as a change of policies. Otherwise one person could declare a cluster ready that requires two.
func acceptRiskRules(c *commands.AcceptRisk) Rules {
	return scriptable(ofRisk(c.Risk), effects{Is: []string{model.ActPolicySet}})
}

func withdrawRiskRules(c *commands.WithdrawRisk) Rules { return scriptable(ofRisk(c.Risk), noEffects) }
func lapseRiskRules(c *commands.LapseRisk) Rules       { return report(ofRisk(c.Risk)) }

func ofRisk(r commands.Risk) scope {
	if r.Slot == "" {
		return noScope
	}
	return naming(r.Slot)
}
