package situation

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/status/paths"
)

var (
	openChecklist = link{paths.Checklist, "Open checklist"}

	rolledBack = define(Kind{Code: "rolled_back", severity: Bad, link: openChecklist,
		Says: "The cluster was rolled back: a stored backup has changes that it lacks.",
		remedy: "Closed or revoked clients and removed accounts may work again, and CRLs may lack revocations. " +
			`Keep that backup, and work through "keyferry backup checklist".`})
	recoveryUnchecked = define(Kind{Code: "recovery_unchecked", severity: Warn, Plain: true, link: openChecklist,
		Says:   "The checks after a forced recovery, a rollback or a rejoin are not finished.",
		remedy: `Work through "keyferry backup checklist".`})
)

// recheckProblems reports the open items after a forced recovery, a rollback or a rejoin.
func (v *Situation) recheckProblems() (list []Problem) {
	p := recoveryUnchecked.problem("", "")
	open := false
	for _, item := range checklist.Rechecks(v.State) {
		switch {
		case item.State != checklist.Open:
		case item.Name == model.ItemChanges:
			list = append(list, rolledBack.problem("", "").
				withText("The cluster was rolled back: the backup %s has changes that it lacks.", v.State.Backup.Rollback.Later.File))
		default:
			p = p.addRemedy("%s", item.Summary)
			open = true
		}
	}

	if open {
		list = append(list, p)
	}
	return list
}
