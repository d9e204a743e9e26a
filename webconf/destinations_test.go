package webconf

import (
	"github.com/keyferry/keyferry/node/backups"
)

func destinationPages(text string) []page {
	steps := []backups.TrialStep{{Name: "connect", Passed: true}, {Name: "write", Error: text}, {Name: "list", Passed: true}, {Name: "read back"}}
	return []page{
		trialsPage([]backups.Trial{{Target: "s3", Address: text, Steps: steps, Left: text}, {Target: "nas", Address: "/mnt/nas", Good: true, Steps: steps[:1]}}),
		drillPageOf(drillView{Stored: []backups.Stored{{Target: "s3", Error: text}}}, nil),
	}
}
