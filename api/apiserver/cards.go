package apiserver

import (
	"net/http"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/recovery/change"
)

func cardRoutes() []route {
	return []route{
		handle(api.CreateCardRequest, createCardRequest),
		handle(api.AddCard, addCard),
		handle(api.UseCards, useCards),
		handle(api.CreateCardCopyRequest, createCardCopyRequest),
		handle(api.CopyCard, copyCard),
		handleFile(api.DownloadSpareFile, downloadSpareFile),
		handle(api.SetCardHolder, setCardHolder),
		handle(api.RemoveCard, removeCard),
	}
}

func createCardRequest(c *call, q api.CardHolder) (backups.CardRequest, error) {
	return c.m.Backups.AskCard(c.actor, q.Holder)
}

func addCard(c *call, q api.CardAnswer) (backups.View, error) {
	_, err := c.m.Backups.AddCard(c.ctx, c.caller(), []byte(q.Answer))
	return c.backupStatus(err)
}

func useCards(c *call, q api.UseCardsRequest) (backups.View, error) {
	s := c.m.State()
	change.ShowSteps(c.caller(), c.situation().BackupChange())
	change.ShowChoice(c.caller(), s, c.cfg.Situation.Backups(s).Cards, q.Need, q.Cards)
	return c.backupStatus(c.m.Backups.Protect(c.ctx, c.caller(), q.Need, q.Cards))
}

func createCardCopyRequest(c *call, q api.CardCopy) (backups.CardRequest, error) {
	original, err := backups.FindCard(c.m.State(), q.Card)
	if err != nil {
		return backups.CardRequest{}, err
	}

	spare, err := backups.FindCard(c.m.State(), q.Spare)
	if err != nil {
		return backups.CardRequest{}, err
	}

	c.extendDeadline(httpserve.TransferTimeout)
	return c.m.Backups.AskCopy(c.ctx, c.caller(), original, spare, q.Locks...)
}

func copyCard(c *call, q api.CardAnswer) (backups.View, error) {
	_, err := c.m.Backups.CopyCard(c.ctx, c.caller(), []byte(q.Answer))
	return c.backupStatus(err)
}

func downloadSpareFile(c *call, q api.SpareCardRef) error {
	name, content, err := c.m.Backups.SpareFile(c.actor, q.Card)
	if err != nil {
		return err
	}
	httpserve.Attach(c.http, name)
	return c.http.Blob(http.StatusOK, api.DownloadSpareFile.Produces, content)
}

func setCardHolder(c *call, q api.SetCardHolderRequest) (backups.View, error) {
	return c.backupStatus(c.m.Backups.SetHolder(c.ctx, c.caller(), q.Card, q.Holder))
}

func removeCard(c *call, q api.RemoveCardRequest) (backups.View, error) {
	card, err := backups.FindCard(c.m.State(), q.Card)
	if err == nil {
		_, err = c.m.Cluster.Apply(c.ctx, &commands.RemoveBackupCard{Point: card.Point}, c.caller())
	}
	return c.backupStatus(err)
}
