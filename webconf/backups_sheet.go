package webconf

import (
	"github.com/keyferry/keyferry/internal/backups/sheet"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/webconf/paths"
)

func sheetPage(c *call) error {
	s := c.look()
	coverage := situation.NewBackups(s).Coverage
	coverage.People = s.Restorers()
	return c.show(sheetPageOf(c.m.RecoverySheet(c.Request().Context(), c.actor, coverage)))
}

func sheetPageOf(s sheet.Sheet) page {
	return page{Name: "sheet", Title: "Recovery sheet", Nav: paths.Backups, Guide: "backups#6-print-the-recovery-sheet", Data: s}
}
