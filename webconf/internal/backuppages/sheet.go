package backuppages

import (
	"github.com/keyferry/keyferry/node/recovery/sheet"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func sheetPage(c *base.Call) error {
	s := c.LoadSituation()
	coverage := situation.NewBackups(s).Coverage
	coverage.People = s.Restorers()
	content, err := c.Member.RecoverySheet(c.Request().Context(), c.Actor, coverage)
	if err != nil {
		return err
	}
	return c.Show(SheetPageOf(content))
}

// SheetPageOf returns the recovery sheet as a page.
func SheetPageOf(s sheet.Sheet) base.Page {
	return base.Page{Name: "sheet", Title: "Recovery sheet", Nav: paths.Backups, Guide: "backups#6-print-the-recovery-sheet", Data: s}
}
