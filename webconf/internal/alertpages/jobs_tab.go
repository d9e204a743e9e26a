package alertpages

import (
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// jobTab returns the tab below which the page of a job stands: the one on which people start such work.
func jobTab(j acts.Job) string {
	switch j.Work() {
	case "activate", "create", "test":
		return paths.Slots
	case "build", "import":
		return "/sync"
	case "restart":
		return base.ProgramsPath
	case "drill":
		return paths.Drills
	case "restore":
		return paths.Backups
	case "recover":
		return paths.Escrow
	}
	return "/jobs"
}
