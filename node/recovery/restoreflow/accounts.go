package restoreflow

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
)

// waitingForAccount returns a step that waits for one of some accounts, which the restore may have disabled. A request from the command
// line needs one more approval than that of an account, and too few approvers may have taken part for that.
func (r *round) waitingForAccount(a Action, why string, helps func(model.Account) bool) Step {
	step := waiting(a, Account, why)
	step.InWebConf = slices.ContainsFunc(r.s.StillClosed(), func(name string) bool {
		return helps(r.s.Accounts[name]) && !fsm.RootCanEnable(r.s, r.m.Name(), name)
	})
	if step.InWebConf {
		step.Text += " A security officer has to ask for disabled accounts in WebConf: from the command line, that needs more approvers than can log in."
	}
	return step
}

// withDisabledApprovers adds to a step whose accounts its request for approval needs back, if too few approvers can log in.
func (r *round) withDisabledApprovers(step Step) Step {
	s := r.s.Whole()
	step.DisabledApprovers = fsm.DisabledApprovers(s, s.Approvals[step.Approval])
	if len(step.DisabledApprovers) > 0 {
		step.Text += " Too few approvers can log in, because the restore has disabled " + text.And(step.DisabledApprovers) + ". " +
			"A security officer must first enable enough of them in WebConf."
	}
	return step
}
