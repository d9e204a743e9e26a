package backuppages

import (
	"fmt"

	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// After the recovery code or the smart cards for backups have changed, each key domain must be "relocked": its key is wrapped again, so that
// the new code or cards open it. That takes the previous code or the domain's spare code, which is a second code for that one domain. These
// pages list what is left to do, and collect the codes and cards.

const (
	changeCardsPath = base.ChangeCodePath + "/cards/"
)

// A ChangeView is the data of the page that completes a change of the recovery code.
type ChangeView struct {
	Plan    change.Plan
	OneLoss string          // a warning if the loss of a single card would be too much; see change.OneLoss
	Open    *restore.Opened // waits for smart cards
	Prompt  *cardprompt.Prompt
}

// Page returns the view as a page, with the values of f.
func (v ChangeView) Page(f *base.Form) base.Page {
	return cardprompt.ReloadUntilCard(base.Page{Name: "backupchange", Title: "Change of recovery code or cards", Nav: "/backups",
		Guide: "backups#replace-the-recovery-code",
		Live:  v.Open == nil, Form: f, Data: v}, v.Prompt)
}

func changePage(c *base.Call) error { return showChange(c, nil) }

func showChange(c *base.Call, f *base.Form) error {
	s := c.LoadSituation()
	return c.Show(ChangeView{Plan: s.BackupChange(), OneLoss: change.OneLoss(situation.NewBackups(s).Cards)}.Page(f))
}

func submitChange(c *base.Call) error {
	f := c.ReadForm("change", "recovery", "previous", "spare-*")
	codes := change.Codes{Code: f.Code("recovery"), Previous: f.Code("previous"), Spares: map[string][]byte{}}
	for _, label := range c.Member.State().Labels() {
		codes.Spares[label] = f.Code(fmt.Sprintf("spare-%x", label))
	}
	return continueChange(c, f, codes)
}

// continueChange relocks the domains with the given codes. If a domain needs smart cards, it keeps the codes in memory until the cards have
// answered. Otherwise it wipes them.
func continueChange(c *base.Call, f *base.Form, codes change.Codes) error {
	c.ExtendDeadline(base.UploadTime)
	cards, err := change.Continue(c.Request().Context(), c.Member.State(), c.Member.Domains, c.Member.Backups, c.Caller(), codes)
	if cards != nil {
		c.Console.HeldCodes.Put(cards.ID, codes)
		return c.SeeOther(changeCardsPath + cards.ID)
	}

	codes.Clear()
	if err != nil {
		field := slotpages.CeremonyField(err)
		if field == "spare" { // the form has a spare code for each slot, and the message names the slot
			field = ""
		}
		return c.ShowAgain(f, field, err, showChange)
	}
	return c.Done(base.ChangeCodePath, "This node has created a new backup. Other nodes follow automatically.")
}

func changeCardsPage(c *base.Call) error { return showChangeCards(c, nil) }

func showChangeCards(c *base.Call, f *base.Form) error {
	r, err := c.Member.Restores.Opened(c.Actor, c.Param("id"))
	if err != nil {
		return err
	}
	v := ChangeView{Open: &r, Prompt: cardprompt.ForBackup(c, r, changeCardsPath+r.ID, f)}
	if v.Prompt == nil {
		return c.SeeOther(base.ChangeCodePath)
	}
	return c.Show(v.Page(f))
}

// submitChangeCard accepts the answer of a card. The last one relocks its domain, and the next domain follows.
func submitChangeCard(c *base.Call) error {
	id := c.Param("id")
	return cardprompt.GiveToBackup(c, id, changeCardsPath+id, base.ChangeCodePath, showChangeCards, func() error {
		if codes, held := c.Console.HeldCodes.Take(id); held {
			return continueChange(c, base.NewForm("change", nil), codes)
		}
		return c.Done(base.ChangeCodePath, "The key domain has been relocked.")
	})
}
