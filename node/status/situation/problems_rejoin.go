package situation

import (
	"slices"

	"github.com/keyferry/keyferry/node/status/words"
)

var catchingUp = define(Kind{Code: "catching_up", severity: Bad, Plain: true, Local: true, link: showNodes,
	Says:   "{node} has lost its copy of the cluster's data, and waits for it from the other nodes.",
	remedy: "Until then it activates no slots. This ends automatically once the others have a leader that reaches it."})

func (v *Situation) catchingUpProblem() Problem {
	p := catchingUp.problem(v.Node, "")
	if silent := slices.DeleteFunc(slices.Clone(v.WaitsFor), func(n string) bool { return v.Seen[n].Answers }); len(silent) > 0 {
		p = p.addRemedy("Start or reconnect %s.", words.And(silent))
	}
	return p.addRemedy(`If %s was removed or left behind since then, or no other node has the data, stop its daemon and run "keyferry repair --start-over".`,
		v.thisNode())
}
