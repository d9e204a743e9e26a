package apiserver

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/words"
)

func signingClientRoutes() []route {
	return []route{
		handle(api.ListSigningClients, listSigningClients),
		handle(api.GetSigningClient, getSigningClient),
		handle(api.AddSigningClient, addSigningClient),
		handle(api.CreateEnrollmentCode, createEnrollmentCode),
		handle(api.ChangeSigningClient, changeSigningClient),
		handle(api.CloseSigningClient, closeSigningClient),
		handle(api.OpenSigningClient, openSigningClient),
		handle(api.ResumeSigningClient, resumeSigningClient),
		handle(api.RevokeSigningClient, revokeSigningClient),
	}
}

func listSigningClients(c *call, p api.Page) ([]signing.ClientStatus, error) {
	return paginate(c, p, c.m.Signing.Statuses(), func(s signing.ClientStatus) string { return s.Name })
}

func getSigningClient(c *call, q api.SigningClientRef) (r api.GetSigningClientResponse, err error) {
	client, err := c.m.Signing.Client(q.Name)
	if err != nil {
		return r, err
	}

	r = api.GetSigningClientResponse{ClientStatus: signing.StatusOf(c.m.State(), client, time.Now()), Warnings: c.m.Signing.AllWarnings(client)}
	r.Unusable = c.m.Signing.Unusable(client)
	if client.OnNodes {
		r.Setup = new(c.m.OnNodes.Setup(client))
		r.Failures = c.m.OnNodes.Failures(c.ctx, client)
	}

	for name, n := range c.m.State().Nodes {
		if name != c.m.Name() && n.WebURL != "" {
			r.OtherNodes = append(r.OtherNodes, n.WebURL)
		}
	}
	slices.Sort(r.OtherNodes)
	return r, nil
}

func addSigningClient(c *call, q signing.NewClient) (api.AddSigningClientResponse, error) {
	return c.credential(c.m.Signing.Add(c.ctx, c.caller(), q))
}

func createEnrollmentCode(c *call, q api.SigningClientRef) (api.AddSigningClientResponse, error) {
	return c.credential(c.m.Signing.NewCode(c.ctx, c.caller(), q.Name))
}

func (c *call) credential(added signing.Added, err error) (api.AddSigningClientResponse, error) {
	r := api.AddSigningClientResponse{Added: added}
	if r.Token != "" || r.EnrollmentCode != "" || r.PIN != "" { // it is shown now or never
		r.Pending, err = pending(err)
		r.Waits = words.Sentence(r.Waits)
	}
	if err == nil {
		r.Warnings = c.m.Signing.AllWarnings(r.Client)
		r.Unusable = c.m.Signing.Unusable(r.Client)
	}
	if err == nil && r.OnNodes {
		r.Setup = new(c.m.OnNodes.Setup(r.Client))
	}
	return r, err
}

func changeSigningClient(c *call, q api.ChangeSigningClientRequest) (r api.ChangeSigningClientResponse, err error) {
	if r.Unconfirmed, err = c.m.ChangeClient(c.ctx, c.caller(), q.Name, q.ClientChange); err != nil {
		return r, err
	}
	r.Client, err = c.m.Signing.Client(q.Name)
	r.Warnings = c.m.Signing.AllWarnings(r.Client)
	r.Unusable = c.m.Signing.Unusable(r.Client)
	return r, err
}

func closeSigningClient(c *call, q api.CloseSigningClientRequest) (r api.CloseSigningClientResponse, err error) {
	unconfirmed, err := c.m.CloseClient(c.ctx, c.caller(), q.Name, q.Reason, q.Period)
	if err != nil {
		return r, err
	}
	r.Unconfirmed = append([]string{}, unconfirmed...)
	r.Client, err = c.m.Signing.Client(q.Name)
	return r, err
}

func openSigningClient(c *call, q api.OpenSigningClientRequest) (model.Client, error) {
	if err := c.m.Signing.Open(c.ctx, c.caller(), q.Name, q.Seconds, q.Reason); err != nil {
		return model.Client{}, err
	}
	return c.m.Signing.Client(q.Name)
}

func resumeSigningClient(c *call, q api.SigningClientRef) (api.None, error) {
	return api.None{}, c.m.Signing.Reopen(c.ctx, c.caller(), q.Name)
}

func revokeSigningClient(c *call, q api.SigningClientRef) (api.RevokeSigningClientResponse, error) {
	unconfirmed, err := c.m.RevokeClient(c.ctx, c.caller(), q.Name)
	return api.RevokeSigningClientResponse{Unconfirmed: append([]string{}, unconfirmed...)}, err
}
