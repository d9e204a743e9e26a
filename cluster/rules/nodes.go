package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func forceRuleRules() Rules {
	return personal(noScope, effects{Loss: anyLoss}) // a node that is cut off does not know of revocations
}

func addInviteRules(c *commands.AddInvite) Rules {
	return personal(noScope, effects{Is: []string{model.ActInviteAdd, model.ActTrustSet}, Renews: c.Node}) // all trust the new node, and root there is a console
}

func removeInviteRules() Rules  { return scriptable(noScope, noEffects) }
func admitNodeRules() Rules     { return report(noScope) }
func createClusterRules() Rules { return scriptable(noScope, noEffects) }
func setNodeRules() Rules       { return report(noScope) }
func connectNodeRules() Rules   { return report(noScope) }

func removeNodeRules(c *commands.RemoveNode) Rules {
	e := effects{Removes: seats{node: c.Node, all: true}, Loss: state.LossRules{OnlyFinal: true, Confirmed: true}}
	if c.Stolen { // its tokens are lost already, and its reports must not stop the removal
		e.Removes.all = false
		e.Loss = anyLoss
	}
	return scriptable(ofNodes(c.Node), e)
}

func setVoteRules(c *commands.SetVote) Rules { return scriptable(ofNodes(c.Node), noEffects) }
func takeLeaseRules() Rules                  { return scriptable(noScope, noEffects) }
func takeOverLeaseRules() Rules              { return scriptable(noScope, noEffects) }
func extendLeaseRules() Rules                { return scriptable(noScope, noEffects) }
func releaseLeaseRules() Rules               { return scriptable(noScope, noEffects) }
func setSettingsRules() Rules                { return scriptable(noScope, noEffects) }

func settleStolenRules(c *commands.SettleStolen) Rules { return scriptable(ofKey(c.Key), noEffects) }
func replaceIdentityRules() Rules                      { return scriptable(noScope, noEffects) }
func retireIdentityRules() Rules                       { return report(noScope) }
func replaceOwnerRules() Rules                         { return personal(noScope, noEffects) }
func certifyUnderRules() Rules                         { return report(noScope) }

func setTrustRules(c *commands.SetTrust) Rules {
	return scriptable(ofNodes(c.Trusting, c.Trusted), noEffects)
}
