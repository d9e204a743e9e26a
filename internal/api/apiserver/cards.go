package apiserver

import (
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/backups"
)

func cardRoutes() []route {
	return []route{
		handle(api.CreateCardRequest, createCardRequest),
		handle(api.AddCard, addCard),
		handle(api.UseCards, useCards),
		handle(api.SetCardHolder, setCardHolder),
		handle(api.RemoveCard, removeCard),
	}
}

func createCardRequest(c *call, q api.CardHolder) (backups.CardRequest, error) {
	return c.m.Backups.AskCard(c.actor, q.Holder)
}

func addCard(c *call, q api.CardAnswer) (backups.View, error) {
	_, err := c.m.Backups.AddCard(c.ctx, c.actor, []byte(q.Answer))
	return c.backupStatus(err)
}

func useCards(c *call, q api.UseCardsRequest) (backups.View, error) {
	return c.backupStatus(c.m.Backups.Protect(c.ctx, c.actor, q.Need, q.Cards))
}

func setCardHolder(c *call, q api.SetCardHolderRequest) (backups.View, error) {
	card, err := backups.FindCard(c.m.State(), q.Card)
	if err == nil {
		_, err = c.m.Cluster.Apply(c.ctx, &fsm.PutBackupCard{Point: card.Point, Holder: q.Holder}, c.actor)
	}
	return c.backupStatus(err)
}

func removeCard(c *call, q api.RemoveCardRequest) (backups.View, error) {
	card, err := backups.FindCard(c.m.State(), q.Card)
	if err == nil {
		_, err = c.m.Cluster.Apply(c.ctx, &fsm.RemoveBackupCard{Point: card.Point}, c.actor)
	}
	return c.backupStatus(err)
}
