package rules

import "github.com/keyferry/keyferry/cluster/commands"

// An acceptance changes what is reported, and nothing that anybody can do.

func acceptRiskRules(c *commands.AcceptRisk) Rules     { return scriptable(ofRisk(c.Risk), noEffects) }
func withdrawRiskRules(c *commands.WithdrawRisk) Rules { return scriptable(ofRisk(c.Risk), noEffects) }
func lapseRiskRules(c *commands.LapseRisk) Rules       { return report(ofRisk(c.Risk)) }

func ofRisk(r commands.Risk) scope {
	if r.Slot == "" {
		return noScope
	}
	return naming(r.Slot)
}
