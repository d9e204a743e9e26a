package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func forceRuleRules(c *commands.ForceRule) Rules { // a node that is cut off does not know of revocations
	return personal(noScope, effects{Loss: anyLoss})
}

func addInviteRules(c *commands.AddInvite) Rules {
	return personal(noScope, effects{Is: []string{model.ActInviteAdd, model.ActTrustSet}, Renews: c.Node}) // all trust the new node, and root there is a console
}

// addInviteAllowed runs before policies are checked, so that nobody approves an invitation that would be refused.
func addInviteAllowed(c *commands.AddInvite, s *state.State, _ model.Meta) error {
	return s.RefuseIfOffline()
}

func removeInviteRules(c *commands.RemoveInvite) Rules   { return scriptable(noScope, noEffects) }
func admitNodeRules(c *commands.AdmitNode) Rules         { return report(noScope) }
func createClusterRules(c *commands.CreateCluster) Rules { return scriptable(noScope, noEffects) }
func setNodeRules(c *commands.SetNode) Rules             { return report(noScope) }
func connectNodeRules(c *commands.ConnectNode) Rules     { return report(noScope) }

func removeNodeRules(c *commands.RemoveNode) Rules {
	e := effects{Removes: seats{node: c.Node, all: true}, Loss: state.LossRules{OnlyFinal: true, Confirmed: true}}
	if c.Stolen { // its tokens are lost already, and its reports must not stop the removal
		e.Removes.all = false
		e.Loss = anyLoss
	}
	return scriptable(ofNodes(c.Node), e)
}

func setVoteRules(c *commands.SetVote) Rules             { return scriptable(ofNodes(c.Node), noEffects) }
func takeLeaseRules(c *commands.TakeLease) Rules         { return scriptable(noScope, noEffects) }
func takeOverLeaseRules(c *commands.TakeOverLease) Rules { return scriptable(noScope, noEffects) }
func extendLeaseRules(c *commands.ExtendLease) Rules     { return scriptable(noScope, noEffects) }
func extendLeaseAllowed(c *commands.ExtendLease, s *state.State, m model.Meta) error {
	return s.CheckLease(c.ID, m)
}
func releaseLeaseRules(c *commands.ReleaseLease) Rules { return scriptable(noScope, noEffects) }
func releaseLeaseAllowed(c *commands.ReleaseLease, s *state.State, m model.Meta) error {
	return s.CheckLease(c.ID, m)
}
func setSettingsRules(c *commands.SetSettings) Rules { return scriptable(noScope, noEffects) }

// setSettingsAllowed comes before the version is asked: who has lost the lease is told who has it.
func setSettingsAllowed(c *commands.SetSettings, s *state.State, m model.Meta) error {
	return s.CheckLease(c.Lease, m)
}

func settleStolenRules(c *commands.SettleStolen) Rules       { return scriptable(ofKey(c.Key), noEffects) }
func replaceIdentityRules(c *commands.ReplaceIdentity) Rules { return scriptable(noScope, noEffects) }
func retireIdentityRules(c *commands.RetireIdentity) Rules   { return report(noScope) }
func replaceOwnerRules(c *commands.ReplaceOwner) Rules       { return personal(noScope, noEffects) }
func certifyUnderRules(c *commands.CertifyUnder) Rules       { return report(noScope) }
func setTrustRules(c *commands.SetTrust) Rules {
	return scriptable(ofNodes(c.Trusting, c.Trusted), noEffects)
}
