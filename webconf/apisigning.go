package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/signing"
)

func apiSigningClients(c *call) ([]cluster.SigningClient, error) { return c.m.Signing.Clients(), nil }

func apiAddSigningClient(c *call, q signing.NewClient) (addedClient, error) {
	return added(c.m.Signing.Add(c.Request().Context(), c.actor, q))
}

func apiRevokeSigningClient(c *call) (nothing, error) {
	return nothing{}, c.m.Signing.Revoke(c.Request().Context(), c.actor, c.Param("name"))
}

func apiResumeSigningClient(c *call) (nothing, error) {
	return nothing{}, c.m.Signing.Resume(c.Request().Context(), c.actor, c.Param("name"))
}
