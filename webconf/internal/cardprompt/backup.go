package cardprompt

import (
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// BackupRequest returns the request of an opened backup that waits for cards.
func BackupRequest(r restore.Opened, err error) (card.Asked, error) {
	if err != nil {
		return card.Asked{}, err
	}
	if r.Cards == nil || r.Cards.Missing == 0 {
		return card.Asked{}, acts.Refuse("this backup needs no more smart cards")
	}
	return card.ParseRequest([]byte(r.Cards.Text))
}

// ForBackup returns the prompt of an opened backup on its page, or nil if it needs no card. Cards that were read are not asked again.
func ForBackup(c *base.Call, r restore.Opened, path string, f *base.Form) *Prompt {
	a, err := BackupRequest(r, nil)
	if err != nil {
		return nil
	}
	read := func(point []byte) bool { return r.Cards.HasRead(a, point) }
	return Complete(c, Prompt{Asked: &a, Button: "Read card", Path: path, Cancels: true, read: read}, f)
}

// Cancelled reports whether the form of a prompt was sent with "Cancel".
func Cancelled(f *base.Form) bool { return f.Text("cancel") != "" }

// Cancel ends the request for cards with an ID, and leads to back.
func Cancel(c *base.Call, id, back string) error {
	if c.Member.Restores.CancelCards(c.Actor, id) {
		codes, _ := c.Console.HeldCodes.Take(id)
		codes.Clear()
	}
	return c.Done(back, "The request for smart cards has ended. Its answers no longer count.")
}

// GiveToBackup accepts the answer of a card for the opened backup id. It returns to path while cards are missing, and then calls enough.
// "Cancel" leads to back.
func GiveToBackup(c *base.Call, id, path, back string, show func(*base.Call, *base.Form) error, enough func() error) error {
	f := ReadForm(c)
	if Cancelled(f) {
		return Cancel(c, id, back)
	}

	asked := func() (card.Asked, error) { return BackupRequest(c.Member.Restores.Opened(c.Actor, id)) }
	return AnswerWith(c, f, asked, show, func(answer []byte) error {
		r, err := c.Member.Restores.GiveCard(c.Request().Context(), c.Caller(), id, answer)
		if err != nil {
			return err
		}
		if r.Cards.Missing > 0 {
			return c.Done(path, "The card has been read. "+words.Plural(r.Cards.Missing, "card")+" still needed.")
		}
		return enough()
	})
}
