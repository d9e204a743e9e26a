package webconf

import (
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

const cardsPath = "/backups/cards"

// cardRoutes is the pages about smart cards. A browser cannot use a card, so people take a request to "keyferry card answer".
func cardRoutes() []route {
	return []route{
		{get, cardsPath, cluster.MayView, cardsPage, none},
		{post, cardsPath, cluster.MayManageBackups, chooseCards, small},
		{post, cardsPath + "/request", cluster.MayManageBackups, askCard, small},
		{post, cardsPath + "/answer", cluster.MayManageBackups, addCard, small},
		{post, cardsPath + "/remove", cluster.MayManageBackups, removeCard, small},
		{post, restorePath + "/:id/card", cluster.MaySynchronize, giveCard, small},
	}
}

type cardsView struct {
	backups.CardsView
	Code  bool                 // there is a recovery code
	Asked *backups.CardRequest // waits for the answer of a card
	Who   string               // its holder
}

func cardsPage(c *call) error { return showCards(c, nil) }

func showCards(c *call, f *form) error {
	v := situation.NewBackups(c.look()).View
	return c.show(cardsPageOf(cardsView{CardsView: v.Cards, Code: v.Code != nil}, f))
}

func cardsPageOf(v cardsView, f *form) page {
	if f == nil && v.Need > 0 {
		f = newForm("choose", map[string]string{"need": strconv.Itoa(v.Need)})
	}
	title := "Smart cards"
	if v.Asked != nil {
		title = "Register the card of " + v.Who
	}
	return page{Name: "cards", Title: title, Nav: cardsPath, Live: v.Asked == nil, Form: f, Data: v}
}

// askCard shows a request to a card.
func askCard(c *call) error {
	f := c.readForm("card")
	return showCardRequest(c, f, f.text("holder"))
}

func showCardRequest(c *call, f *form, holder string) error {
	r, err := c.m.Backups.AskCard(c.actor, holder)
	if err != nil {
		return c.again(f, "holder", err, showCards)
	}
	return c.show(cardsPageOf(cardsView{Asked: &r, Who: holder}, f))
}

// addCard takes the answer. After a wrong one, there is another request.
func addCard(c *call) error {
	f := c.readForm("answer", "answer")
	check, err := c.m.Backups.AddCard(c.Request().Context(), c.actor, []byte(strings.TrimSpace(f.secret("answer"))))
	if err != nil {
		return c.again(f, "answer", err, func(c *call, f *form) error { return showCardRequest(c, f, f.text("holder")) })
	}
	return c.done(cardsPath, "The card "+check+" of "+f.text("holder")+" is registered.")
}

func chooseCards(c *call) error {
	f := c.readForm("choose")
	need, err := strconv.Atoi(f.text("need"))
	if err != nil || need < 1 {
		f.fail("need", "Enter how many people are needed.")
	}
	if len(f.Values["card"]) == 0 {
		f.fail("card", "Select the cards.")
	}
	if f.text("known") == "" {
		f.fail("known", "Confirm that you know this.")
	}
	if !f.ok() {
		return showCards(c, f)
	}
	if err := c.m.Backups.Protect(c.Request().Context(), c.actor, need, f.Values["card"]); err != nil {
		return c.again(f, "need", err, showCards)
	}
	return c.done(cardsPath, "New backups need these cards. Create a backup now, so that one exists.")
}

func removeCard(c *call) error {
	f := c.readForm("remove")
	k, err := backups.FindCard(c.m.State(), f.text("unused"))
	if err != nil {
		return err
	}
	if _, err := c.m.Cluster.Apply(c.Request().Context(), &cluster.RemoveBackupCard{Point: k.Point}, c.actor); err != nil {
		return err
	}
	return c.done(cardsPath, "The card has been removed.")
}

// giveCard takes the answer of a card while keys are restored.
func giveCard(c *call) error {
	f := c.readForm("card", "answer")
	r, err := c.m.Restores.GiveCard(c.Request().Context(), c.actor, c.Param("id"), []byte(strings.TrimSpace(f.secret("answer"))))
	if err != nil {
		return c.again(f, "answer", err, showOpenedBackup)
	}
	if r.Cards.Missing > 0 {
		return c.done(restorePath+"/"+r.ID, "The card has been read. "+words.Plural(r.Cards.Missing, "card")+" still needed.")
	}
	return c.done(restorePath+"/"+r.ID, "Enough cards have been read. Select the keys to restore.")
}
