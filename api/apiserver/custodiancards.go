package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/slots/custody"
)

func custodianCardRoutes() []route {
	return []route{
		handle(api.ListCards, listCards),
		handle(api.CreateCustodianCardRequest, createCustodianCardRequest),
		handle(api.AddCustodianCard, addCustodianCard),
		handle(api.RemoveCustodianCard, removeCustodianCard),
		handle(api.CreateHandOverRequest, createHandOverRequest),
		handle(api.HandOverCard, handOverCard),
		handle(api.CreateShareRequest, createShareRequest),
	}
}

func cardRequest(a card.Asked, err error) (backups.CardRequest, error) {
	return backups.CardRequest{Text: a.Text(), Number: a.Number(), Until: a.Until}, err
}

func listCards(c *call, _ api.None) ([]custody.Card, error) {
	return custody.KnownCards(c.m.State()), nil
}

// createCustodianCardRequest acts as the account once its password is proved, so it must stay on the socket.
func createCustodianCardRequest(c *call, q api.CustodianPassword) (backups.CardRequest, error) {
	defer clear(q.Password)
	if err := c.m.Accounts.Prove(c.ctx, q.Account, string(q.Password), "the node's command line"); err != nil {
		return backups.CardRequest{}, err
	}
	return cardRequest(c.m.Custody.Cards.Register(c.ctx, c.asked.As(model.Actor{Kind: model.ByAccount, Name: q.Account}), q.Passphrase))
}

// addCustodianCard acts as the account, whose password was proved for the request that is answered.
func addCustodianCard(c *call, q api.AddCustodianCardRequest) (api.AddCustodianCardResponse, error) {
	added, err := c.m.Custody.Cards.Add(c.ctx, c.asked.As(model.Actor{Kind: model.ByAccount, Name: q.Account}), []byte(q.Answer))
	r := api.AddCustodianCardResponse{Card: added.Card}
	if err != nil || added.Next == nil {
		return r, err
	}
	next, err := cardRequest(*added.Next, nil)
	r.Next = &next
	return r, err
}

func removeCustodianCard(c *call, q api.CardRef) (custody.Card, error) {
	k, err := custody.FindCard(c.m.State(), q.Card)
	if err == nil {
		err = c.m.Custody.Cards.Remove(c.ctx, c.caller(), k.Point)
	}
	return custody.KnownCard(c.m.State(), k.Point), err
}

func createHandOverRequest(c *call, q api.HandOverRequest) (backups.CardRequest, error) {
	k, err := custody.FindCard(c.m.State(), q.Card)
	if err != nil {
		return backups.CardRequest{}, err
	}
	return cardRequest(c.m.Custody.Cards.AskHandOver(c.actor, custody.HandOver{Point: k.Point, Account: q.Account, Holder: q.Holder}))
}

func handOverCard(c *call, q api.CardAnswer) (custody.Card, error) {
	point, err := c.m.Custody.Cards.HandOver(c.ctx, c.caller(), []byte(q.Answer))
	return custody.KnownCard(c.m.State(), point), err
}

func createShareRequest(c *call, q api.ShareRequest) (backups.CardRequest, error) {
	return cardRequest(c.m.Custody.AskCard(c.ctx, c.caller(), custody.Activation{As: q.Account, Nodes: q.Nodes, Requests: q.Requests}))
}
