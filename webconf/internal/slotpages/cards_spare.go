package slotpages

import (
	"net/http"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

// A spare for backups takes two steps: the spare is registered, and then its original copies its shares to it.

// registerSpare accepts the spare's answer, and leads to the request for the original.
func registerSpare(c *base.Call, answer []byte, original model.BackupCard) error {
	ctx := c.Request().Context()
	spare, err := c.Member.Backups.RegisterSpare(ctx, c.Caller(), answer, original)
	if err != nil {
		return err
	}

	if c.Member.Backups.MustChooseFirst(c.Actor, original, spare) {
		if err := c.Member.Backups.ChooseSpare(ctx, c.Caller(), original, spare); err != nil {
			return err
		}
		return c.Done(paths.Card(original.Check()), "The spare card opens new backups. Register it once more, so that this card copies its earlier shares.")
	}

	r, err := c.Member.Backups.AskCopy(ctx, c.Caller(), original, spare)
	if err != nil {
		return err
	}
	return c.SeeOther(backupCardPath(r))
}

func copyStep(a card.Asked) cardprompt.Step {
	return cardprompt.Step{Title: "Copy the card of " + a.Holder, Nav: base.CardsPath, Guide: "custodians-and-cards#register-a-spare-card",
		Text: "Now present the original card " + card.Check(a.Cards[0]) + ". It copies its shares to the spare card " + card.Check(a.Spare) +
			", which you can put away."}
}

// copyCard accepts the original's answer.
func copyCard(c *base.Call, answer []byte) error {
	spare, err := c.Member.Backups.CopyCard(c.Request().Context(), c.Caller(), answer)
	if err != nil {
		return err
	}
	return c.Done(paths.Card(spare.Check()), "The spare card now opens the backups that its original opens. Download its file, and finish the change.")
}

func downloadSpareFile(c *base.Call) error {
	name, content, err := c.Member.Backups.SpareFile(c.Actor, c.Param("card"))
	if err != nil {
		return err
	}
	httpserve.Attach(c, name)
	return c.Blob(http.StatusOK, "application/json", content)
}
