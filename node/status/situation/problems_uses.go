package situation

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/words"
)

// usesProblem words p for a node that cannot record or count the use of keys. All of late have the same What.
func (v *Situation) usesProblem(p Problem, node string, late []acts.Overdue) Problem {
	var reasons []string
	for _, o := range late[:min(len(late), 3)] {
		reasons = append(reasons, o.Why)
	}
	why := words.Stopped(strings.Join(reasons, "; "))

	switch late[0].What {
	case model.ActUseLimit:
		return reportOverdue.problem(node, "").withText("%s refuses to use keys, because %s", node, why).withLink("/audit?act="+model.ActUse, "Show the uses").
			addRemedy("Other nodes have their own limits. Check in the audit log that these uses were intended. " +
				"A program that needs more cannot have a record.")
	case model.ActUse:
		return p.withText("%s refuses all clients with a record, because it cannot store their uses: %s", node, why).
			addRemedy("Check whether the disk of %s is full or broken, and whether it reaches the other nodes.", node)
	}

	return p.withText("%s cannot store its counts of the use of keys: %s", node, why).
		addRemedy("It keeps signing, but a restart would lose these counts. Check whether its disk is full or broken.")
}
