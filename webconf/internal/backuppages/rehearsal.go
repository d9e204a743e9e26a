package backuppages

import (
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func rehearsalPage(c *base.Call) error {
	result, err := c.Member.RehearsalResult(c.Actor)
	if err != nil {
		return err
	}
	return c.Show(RehearsalPageOf(result))
}

// RehearsalPageOf returns the page with the result of a rehearsal.
func RehearsalPageOf(result rehearse.Result) base.Page {
	return base.Page{Name: "rehearsal", Title: "Result of the rehearsal", Nav: "/backups", Guide: "restore-from-a-backup#rehearse-a-restore", Live: true, Data: result}
}
