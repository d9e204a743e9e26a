package backuppages

import (
	"github.com/keyferry/keyferry/internal/backups/sheet"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/paths"
)

func sheetPage(c *base.Call) error {
	s := c.Look()
	coverage := situation.NewBackups(s).Coverage
	coverage.People = s.Restorers()
	return c.Show(SheetPageOf(c.Member.RecoverySheet(c.Request().Context(), c.Actor, coverage)))
}

// SheetPageOf returns the recovery sheet as a page.
func SheetPageOf(s sheet.Sheet) base.Page {
	return base.Page{Name: "sheet", Title: "Recovery sheet", Nav: paths.Backups, Guide: "backups#6-print-the-recovery-sheet", Data: s}
}
