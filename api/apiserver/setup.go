package apiserver

import (
	"errors"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
)

func setupRoutes() []route {
	return []route{
		handle(api.InitCluster, initCluster),
		handle(api.JoinCluster, joinCluster),
		handle(api.CreateFirstCode, createFirstCode),
	}
}

func initCluster(c *call, q api.InitClusterRequest) (f node.Founded, err error) {
	if strings.TrimSpace(q.Name) == "" {
		return f, httperr.Invalid("give the cluster a name")
	}

	certified, err := prepareIdentity(c, q.NewIdentity)
	switch {
	case err != nil:
		return f, err
	case certified != nil:
		f, err = c.cfg.Node.FoundUnder(c.ctx, c.caller(), q.Name, *certified)
	default:
		f, err = c.cfg.Node.Found(c.ctx, c.caller(), q.Name)
	}
	if err == nil && q.Offline {
		err = declareOffline(c)
	}
	if err == nil {
		f.Fingerprint, err = c.cfg.Fingerprint()
	}
	return f, httperr.Expose(err)
}

// declareOffline looks the member up, because the node was none when the call began.
func declareOffline(c *call) error {
	m, err := c.cfg.Node.Member()
	if err != nil {
		return err
	}
	return m.Settings.DeclareOffline(c.ctx, c.caller())
}

func joinCluster(c *call, q api.JoinClusterRequest) (api.Membership, error) {
	certified, err := prepareIdentity(c, q.NewIdentity)
	if err != nil {
		return api.Membership{}, err
	}

	invitation := node.Invitation{Address: q.Address, Fingerprint: q.Fingerprint, Code: q.Code, Rehearsal: q.Rehearsal}
	m, err := c.cfg.Node.JoinInvited(c.ctx, invitation, certified)
	if err != nil {
		return api.Membership{}, httperr.Expose(err)
	}

	c.extendDeadline(httpserve.TransferTimeout) // a TPM can be slow
	joined := api.Membership{Cluster: m.Identity.ClusterName(), Node: m.Name(), WebConf: c.cfg.Node.WebURL()}
	joined.Protection = m.FollowProtection(c.ctx, c.caller())
	joined.Fingerprint, err = m.Fingerprint()
	return joined, err
}

// prepareIdentity opens the token that a request names, and returns its certificates or nil if it has none.
func prepareIdentity(c *call, q api.NewIdentity) (*node.Certified, error) {
	if q.Owner == "" && q.Identity == "" {
		return nil, takeAdminToken(c, q.AdminLogin)
	}

	files := [][]byte{[]byte(q.Identity)}
	if q.Owner != "" {
		files = append(files, []byte(q.Owner))
	}
	certified, err := c.cfg.Node.ReadCertified(files...)
	if err != nil {
		return nil, httperr.Invalid("the owner's answer: %v", err)
	}
	return &certified, takeAdminToken(c, q.AdminLogin)
}

func takeAdminToken(c *call, q api.AdminLogin) error {
	if q.AdminToken == "" {
		return nil
	}
	return httperr.Expose(c.cfg.Node.TakeAdmin(c.ctx, q.AdminToken, q.AdminCode))
}

func createFirstCode(c *call, _ api.None) (f api.FirstCode, err error) {
	f = api.FirstCode{WebConf: c.cfg.Node.WebURL(), For: "node", Proxy: c.cfg.BehindProxy()}
	newCode := c.cfg.Node.Entrance().NewCode
	if c.m != nil {
		f.For = "administrator"
		newCode = c.m.Accounts.NewFirstCode
		err = httpserve.Authorize(c.m, c.actor, model.MayManageAccounts, model.AnySlot)
	} else if !errors.Is(c.notMember, node.ErrNotMember) {
		err = c.notMember // sealed
	}
	if err != nil {
		return f, err
	}

	if f.Code, err = newCode(); err != nil {
		return f, httperr.Expose(err)
	}
	f.Fingerprint, err = c.cfg.Fingerprint()
	return f, err
}
