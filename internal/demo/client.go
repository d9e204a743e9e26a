package demo

import (
	"context"
	"net/http"

	"github.com/keyferry/keyferry/internal/api"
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
	return c.api.Do(ctx, http.MethodPost, "/cluster/init", map[string]string{"name": name}, nil)
}

func (c client) invite(ctx context.Context, name string) (node.Invitation, error) {
	var resp node.Invitation
	err := c.api.Do(ctx, http.MethodPost, "/cluster/invitations", map[string]any{"node": name, "hours": 1}, &resp)
	return resp, err
}

func (c client) join(ctx context.Context, i node.Invitation) error {
	return c.api.Do(ctx, http.MethodPost, "/cluster/join", map[string]string{"address": i.Address, "fingerprint": i.Fingerprint, "code": i.Code}, nil)
}

func (c client) firstCode(ctx context.Context) (string, error) {
	var resp struct{ Code string }
	err := c.api.Do(ctx, http.MethodPost, "/first-code", struct{}{}, &resp)
	return resp.Code, err
}

func (c client) coverage(ctx context.Context) ([]coverage.KeyCoverage, error) {
	return api.ListKeys.Call(ctx, c.api, api.ListKeysRequest{})
}
