package apiserver

import (
	"cmp"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node"
)

func installCertificates(c *call, q api.InstallCertificatesRequest) (node.Installation, error) {
	answer, err := identity.DecodeAnswer([]byte(q.Certificates))
	if err != nil {
		return node.Installation{}, httperr.Invalid("%v", err)
	}
	return c.m.InstallCertificates(c.ctx, c.caller(), answer, q.ReplaceOwner)
}

func previewIdentityRequests(c *call, q api.SigningOrder) (identity.Proposal, error) {
	order, err := readOrder(q)
	if err != nil {
		return identity.Proposal{}, err
	}

	s, err := c.m.PrepareSigning(c.ctx, order)
	if err != nil {
		return identity.Proposal{}, httperr.Expose(err)
	}
	return s.Proposal, nil
}

func signIdentityRequests(c *call, q api.SignIdentityRequestsRequest) (api.SignedRequests, error) {
	defer clear(q.Code)
	order, err := readOrder(q.SigningOrder)
	if err != nil {
		return api.SignedRequests{}, err
	}

	proposal, answer, err := c.m.SignRequests(c.ctx, c.caller(), order, q.Code)
	if err != nil {
		return api.SignedRequests{}, httperr.Expose(err)
	}
	return api.SignedRequests{Proposal: proposal, Certificates: string(answer.Encode())}, nil
}

func readOrder(q api.SigningOrder) (identity.Order, error) {
	order := identity.Order{Cluster: q.Cluster, NewOwner: q.NewOwner, Labels: []string{cmp.Or(q.Token, identity.OwnerLabel)}}
	for _, file := range q.Requests {
		requests, err := identity.DecodeRequests([]byte(file))
		if err != nil {
			return order, httperr.Invalid("%v", err)
		}
		order.Files = append(order.Files, requests)
	}
	return order, nil
}
