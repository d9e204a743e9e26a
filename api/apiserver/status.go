package apiserver

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/keyferry/keyferry/node/status/situation"
)

func statusRoutes() []route {
	return []route{
		handle(api.GetStatus, getStatus),
		handle(api.GetOverview, getOverview),
		handle(api.ListAlerts, listAlerts),
		handle(api.GetLog, getLog),
		handle(api.Reload, reload),
		handle(api.SetProtection, setProtection),
		handle(api.Unseal, unseal),
	}
}

// confirmedSituation first asks the nodes again that have reported no majority although this node has one. After an election, that
// report is usually out of date.
func (c *call) confirmedSituation() *situation.Situation {
	if c.m.Cluster.Status().Quorum {
		c.m.Peers.Recheck(c.ctx, situation.LacksMajority)
	}
	return c.situation()
}

func getStatus(c *call, _ api.None) (api.Status, error) {
	n := c.cfg.Node
	s := api.Status{
		Node: n.Name(), Version: n.Version(), Uptime: n.Uptime().Round(time.Millisecond).Seconds(),
		Sealing: n.Sealing(), Console: c.cfg.Certificate.Status(), Reloaded: n.LastReload(), Rehearsal: n.IsRehearsal(),
		Nodes: []api.NodeStatus{}, Problems: []situation.Problem{}, Keys: coverage.Summary{Alone: []string{}},
	}
	if c.m == nil {
		return s, nil
	}

	v := c.confirmedSituation()
	s.Member = true
	s.WebConf = n.WebURL()
	s.Cluster = api.ClusterName{ID: v.State.Cluster.ID, Name: v.State.Cluster.Name}
	s.Fingerprint, _ = c.m.Fingerprint() // empty until there is a certificate
	s.Removed = v.Removed
	s.Left = v.Left
	s.Quorum = v.Status.Quorum
	s.Leader = v.Status.Leader
	s.Role = v.Status.Role
	s.Slots = api.SlotCount{Active: v.Active(), Total: len(v.Slots)}
	s.Problems = orEmpty(v.Problems())
	s.Keys = v.Summary
	s.Ceremony = v.Ceremony()
	for _, name := range v.Names() {
		s.Nodes = append(s.Nodes, nodeStatus(v, name))
	}
	return s, nil
}

func nodeStatus(v *situation.Situation, name string) api.NodeStatus {
	n := v.State.Nodes[name]
	seen := v.Seen[name]
	s := api.NodeStatus{
		Name: name, Status: string(n.Status), Answers: seen.Answers, Runs: seen.Runs(), WebConf: n.WebURL, Peer: n.PeerAddress, Version: v.Version(name),
		Older: v.IsOlder(name), Voter: slices.Contains(v.Status.Voters, name), Blocked: seen.Answers && !seen.Votes(),
	}
	if uptime, ok := seen.Uptime(); ok {
		s.Uptime = uptime.Round(time.Millisecond).Seconds()
	}
	if c := seen.Clock; c.Known {
		s.Clock = &api.NodeClock{Ahead: c.Ahead.Seconds(), Within: c.Within.Seconds(), Past: c.Past(v.ClockLimit)}
	}
	return s
}

func getOverview(c *call, _ api.None) (figures.Lines, error) {
	v := c.confirmedSituation()
	f, _ := readiness.Of(v, v.Alerts())
	return f.Lines(), nil
}

func listAlerts(c *call, _ api.None) ([]situation.Problem, error) {
	list := []situation.Problem{}
	for _, alert := range c.confirmedSituation().Alerts() {
		for i := range alert.Effects {
			alert.Effects[i].PartOf = alert.Causes[len(alert.Causes)-1].ID
		}
		list = append(list, alert.Problems()...)
	}
	return list, nil
}

func getLog(c *call, _ api.None) (api.Log, error) {
	if c.cfg.RecentLog == nil {
		return api.Log{}, acts.Refuse("this daemon keeps no log in memory")
	}
	return api.Log{Text: c.cfg.RecentLog.String()}, nil
}

func reload(c *call, _ api.None) (node.Reloaded, error) {
	if c.cfg.Reloader == nil {
		return node.Reloaded{}, acts.Refuse("this daemon has no configuration file")
	}
	return c.cfg.Reloader.Reload(c.ctx, c.caller())
}

func setProtection(c *call, q api.SetProtectionRequest) (api.SetProtectionResponse, error) {
	c.extendDeadline(httpserve.TransferTimeout) // each slot gets a new code

	var err error
	switch {
	case !c.isPassedOn():
		err = c.m.Protect(c.ctx, c.caller(), q.By, q.Passphrase)
	case q.By == model.ByTPM:
		err = c.m.UseTPM(c.ctx, c.caller())
	default:
		clear(q.Passphrase)
		err = acts.Refuse("only the TPM can be chosen for several nodes, or through another node: choose any other protection on the node itself")
	}
	return api.SetProtectionResponse{Sealing: c.cfg.Node.Sealing(), OldCodes: c.m.OldCodes()}, err
}

// unseal checks no permission, because a sealed node has no state. Any caller on the socket may try the passphrase.
func unseal(c *call, q api.UnsealRequest) (nodekey.Sealing, error) {
	err := c.cfg.Node.UnsealBy(c.ctx, q.Passphrase, c.caller())
	return c.cfg.Node.Sealing(), httperr.Expose(err)
}
