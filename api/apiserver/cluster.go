package apiserver

import (
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/recovery"
)

func clusterRoutes() []route {
	return []route{
		handle(api.InviteNode, inviteNode),
		handle(api.SetVote, setVote),
		handle(api.CompareNodes, compareNodes),
		handle(api.RejoinCluster, rejoinCluster),
		handle(api.LocateNode, locateNode),
		handle(api.GetNodeLosses, getNodeLosses),
		handle(api.RemoveNode, removeNode),
		handle(api.ReplaceNode, replaceNode),
		handle(api.GetTheft, getTheft),
		handle(api.ListThefts, listThefts),
		handle(api.SettleTheft, settleTheft),
		handle(api.GetRemains, getRemains),
		handle(api.ForceRecovery, forceRecovery),
		handle(api.LeaveCluster, leaveCluster),
		handle(api.StayInCluster, stayInCluster),
	}
}

func inviteNode(c *call, q api.InviteNodeRequest) (api.Invitation, error) {
	if q.Hours <= 0 || q.Hours > api.MaxInvitationHours {
		return api.Invitation{}, httperr.Invalid("hours must be more than 0 and at most %d", api.MaxInvitationHours)
	}
	if q.Hours*3600 < 1 {
		return api.Invitation{}, httperr.Invalid("an invitation must be valid for at least a second")
	}
	return invitation(c.m.Invite(c.ctx, c.caller(), q.Node, time.Duration(q.Hours*float64(time.Hour))))
}

// invitation returns an invitation even if it still needs approval, because its code is shown only once.
func invitation(i node.Invitation, err error) (api.Invitation, error) {
	if i.Code == "" { // the preceding removal failed or needs approval
		return api.Invitation{}, err
	}
	p, err := pending(err)
	return api.Invitation{Invitation: i, Whole: i.Text(), Pending: p}, err
}

func setVote(c *call, q api.SetVoteRequest) (api.None, error) {
	if q.May == nil {
		return api.None{}, httperr.Invalid("enter whether the node may vote")
	}
	return api.None{}, c.m.SetVote(c.ctx, c.caller(), q.Node, *q.May)
}

func compareNodes(c *call, _ api.None) (a node.Agreement, err error) {
	if a = c.m.Peers.Compare(c.ctx); !a.Agree {
		a.Split, err = c.m.Divergence.Split(c.ctx, c.actor)
	}
	return a, err
}

func rejoinCluster(c *call, _ api.None) (node.Rejoined, error) { return c.m.Rejoin(c.ctx, c.caller()) }

func locateNode(c *call, q api.LocateNodeRequest) (api.None, error) {
	return api.None{}, c.m.Peers.Locate(c.ctx, c.caller(), q.Node, q.Address)
}

func getNodeLosses(c *call, q api.NodeRef) (api.NodeLosses, error) {
	l, err := c.m.Losses(q.Node)
	return api.NodeLosses{Losses: l, BackedUp: catalog.OnlyOn(c.m.State(), l.Node)}, err
}

func removeNode(c *call, q api.RemoveNodeRequest) (api.None, error) {
	if q.Stolen {
		return api.None{}, c.m.DeclareStolen(c.ctx, c.caller(), q.Node)
	}
	return api.None{}, c.m.Remove(c.ctx, c.caller(), q.Node)
}

func replaceNode(c *call, q api.ReplaceNodeRequest) (api.Invitation, error) {
	return invitation(c.m.Replace(c.ctx, c.caller(), q.Node, api.ReplacementTime))
}

func getTheft(c *call, q api.NodeRef) (coverage.Theft, error) { return c.m.Theft(q.Node) }

func listThefts(c *call, _ api.None) ([]coverage.Theft, error) { return c.m.Thefts(), nil }

func settleTheft(c *call, q api.SettleTheftRequest) (api.None, error) {
	return api.None{}, c.m.SettleStolen(c.ctx, c.caller(), q.Record, q.Key)
}

func getRemains(c *call, _ api.None) (recovery.Remains, error) { return c.m.Recovery.Remains(c.actor) }

func forceRecovery(c *call, q api.ForceRecoveryRequest) (model.Forced, error) {
	forced, err := c.m.Recovery.Force(c.actor, q.Sentence, q.Behind)
	return forced, httperr.Expose(err)
}

func leaveCluster(c *call, _ api.None) (api.None, error) {
	if c.m == nil {
		return api.None{}, c.notMember
	}
	if c.m.Removed().IsZero() && len(c.m.State().Nodes) == 1 {
		return api.None{}, c.m.Dissolve(c.ctx, c.caller())
	}
	return api.None{}, c.m.LeaveAs(c.ctx, c.caller())
}

func stayInCluster(c *call, _ api.None) (api.None, error) {
	if c.m == nil {
		return api.None{}, c.notMember
	}
	return api.None{}, c.m.Stay(c.ctx, c.actor)
}
