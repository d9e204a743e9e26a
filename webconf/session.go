package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/people"
)

// fromBrowser finds the session of a request to the console.
func (c *call) fromBrowser() error {
	if c.m == nil {
		return c.alone
	}
	session, err := c.srv.sessions.Open(c.Request())
	if err != nil {
		return err
	}
	c.session = session
	name := session.Data.Account
	if name == "" {
		return nil
	}
	if !session.Data.ValidFor(c.m.State().Accounts[name]) {
		return c.endSession()
	}
	c.actor = cluster.Actor{Kind: cluster.ByAccount, Name: name}
	return nil
}

// origin says where somebody is, for the audit trail: the address of the connection and what kind of
// browser it is.
func (c *call) origin() string { return c.RealIP() + ", " + authn.BrowserName(c.Request().UserAgent()) }

// startSession logs an account in, under a new cookie whatever the browser had before.
func (c *call) startSession(l *people.Login) error {
	return c.session.Replace(c.Response(), c.Request(), authn.NewLogin(l, c.RealIP(), c.Request().UserAgent()))
}

// renewSession goes on under a new cookie, after a change that ended all sessions of the account.
func (c *call) renewSession() error {
	return c.session.Replace(c.Response(), c.Request(), c.session.Data.Renewed(c.m.State().Accounts[c.actor.Name]))
}

// endSession forgets the session, here and in the browser.
func (c *call) endSession() error { return c.session.End(c.Response(), c.Request()) }

// Kinds of flashes.
const (
	notes    = "notes"
	warnings = "warnings" // about something that was left undone
)

// flash keeps a line for the next page that this browser sees.
func (c *call) flash(text string) error {
	if c.answer != nil {
		c.answer.Notes = append(c.answer.Notes, text)
		return nil
	}
	c.session.AddFlash(notes, text)
	return c.session.Save(c.Response(), c.Request())
}

// warn adds a warning to the flash that follows.
func (c *call) warn(text string) {
	if c.answer != nil {
		c.answer.Warnings = append(c.answer.Warnings, text)
		return
	}
	c.session.AddFlash(warnings, text)
}

// withRemarks adds warnings to the flash that follows, and returns its text with the notes. Both may quote an upload.
func (c *call) withRemarks(said string, warnings, notes []string) string {
	for _, text := range warnings {
		c.warn(acts.Paragraph(text))
	}
	for _, text := range notes {
		said += " " + acts.Paragraph(text)
	}
	return said
}

// flashes takes the lines of a kind that were kept for this page. A request that no person made takes none.
func (c *call) flashes(kind string) []string {
	if c.session == nil || c.actor.Kind == "" || authn.IsBackground(c.Request()) {
		return nil
	}
	lines := c.session.Flashes(kind)
	if len(lines) > 0 {
		_ = c.session.Save(c.Response(), c.Request()) // only memory
	}
	return lines
}
