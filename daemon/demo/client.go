package demo

import (
	"context"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
)

// A client makes the demo's API calls to one daemon.
type client struct{ api *api.Client }

func newClient(socket string) client { return client{api.NewSocketClient(socket)} }

func (c client) status(ctx context.Context) (api.Status, error) {
	return api.GetStatus.Call(ctx, c.api, api.None{})
}

func (c client) initCluster(ctx context.Context, name string) error {
	_, err := api.InitCluster.Call(ctx, c.api, api.InitClusterRequest{Name: name})
	return err
}

func (c client) invite(ctx context.Context, name string) (node.Invitation, error) {
	resp, err := api.InviteNode.Call(ctx, c.api, api.InviteNodeRequest{Node: name, Hours: 1})
	return resp.Invitation, err
}

func (c client) join(ctx context.Context, i node.Invitation) error {
	_, err := api.JoinCluster.Call(ctx, c.api, api.JoinClusterRequest{Address: i.Address, Fingerprint: i.Fingerprint, Code: i.Code})
	return err
}

func (c client) firstCode(ctx context.Context) (string, error) {
	resp, err := api.CreateFirstCode.Call(ctx, c.api, api.None{})
	return resp.Code, err
}

func (c client) coverage(ctx context.Context) ([]coverage.KeyCoverage, error) {
	return api.ListKeys.Call(ctx, c.api, api.ListKeysRequest{})
}
