package webconf

import (
	"fmt"

	"github.com/keyferry/keyferry/internal/backups/change"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/restore"
)

const (
	changePath      = "/backups/change"
	changeCardsPath = changePath + "/cards/"
)

type changeView struct {
	Plan    change.Plan
	OneLoss string
	Open    *restore.Opened // waits for smart cards
	Prompt  *cardPrompt
}

func (v changeView) page(f *form) page {
	return page{Name: "backupchange", Title: "Change of recovery code or cards", Nav: "/backups", Guide: "backups#replace-the-recovery-code",
		Live: v.Open == nil, Form: f, Data: v}.reloadUntilCard(v.Prompt)
}

func changePage(c *call) error { return showChange(c, nil) }

func showChange(c *call, f *form) error {
	s := c.look()
	return c.show(changeView{Plan: s.BackupChange(), OneLoss: change.OneLoss(situation.NewBackups(s).Cards)}.page(f))
}

func submitChange(c *call) error {
	f := c.readForm("change", "recovery", "previous", "spare-*")
	codes := change.Codes{Code: f.code("recovery"), Previous: f.code("previous"), Spares: map[string][]byte{}}
	for _, label := range c.m.State().Labels() {
		codes.Spares[label] = f.code(fmt.Sprintf("spare-%x", label))
	}
	return continueChange(c, f, codes)
}

// continueChange clears the codes, or holds them until the cards have answered.
func continueChange(c *call, f *form, codes change.Codes) error {
	c.patience(uploadTime)
	cards, err := change.Continue(c.Request().Context(), c.m.State(), c.m.Domains, c.m.Backups, c.actor, codes)
	if cards != nil {
		c.srv.changing.Put(cards.ID, codes)
		return c.redirect(changeCardsPath + cards.ID)
	}
	codes.Clear()
	if err != nil {
		field := ceremonyField(err)
		if field == "spare" { // there are several, and the message names the slot
			field = ""
		}
		return c.again(f, field, err, showChange)
	}
	return c.done(changePath, "This node has created a new backup. Other nodes follow automatically.")
}

func changeCardsPage(c *call) error { return showChangeCards(c, nil) }

func showChangeCards(c *call, f *form) error {
	r, err := c.m.Restores.Opened(c.actor, c.Param("id"))
	if err != nil {
		return err
	}
	v := changeView{Open: &r, Prompt: c.backupPrompt(r, changeCardsPath+r.ID, f)}
	if v.Prompt == nil {
		return c.redirect(changePath)
	}
	return c.show(v.page(f))
}

// submitChangeCard accepts the answer of a card. The last one relocks its domain, and the next domain follows.
func submitChangeCard(c *call) error {
	id := c.Param("id")
	return c.giveCard(id, changeCardsPath+id, showChangeCards, func() error {
		if codes, held := c.srv.changing.Take(id); held {
			return continueChange(c, newForm("change", nil), codes)
		}
		return c.done(changePath, "The key domain has been relocked.")
	})
}
