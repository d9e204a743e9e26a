package restoreflow

import (
	"slices"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/sys/text"
)

// waitingForAccount returns a step that waits for one of some accounts, which the restore may have disabled. A request from the command
// line needs one more approval than that of an account, and too few approvers may have taken part for that.
func (r *round) waitingForAccount(a Action, why string, helps func(fsm.Account) bool) Step {
	step := waiting(a, Account, why)
	step.InWebConf = slices.ContainsFunc(r.s.StillClosed(), func(name string) bool {
		return helps(r.s.Accounts[name]) && !r.s.RootCanEnable(r.m.Name(), name)
	})
	if step.InWebConf {
		step.Text += " A security officer has to ask for disabled accounts in WebConf: from the command line, that needs more approvers than can log in."
	}
	return step
}

// missingApprovers says whose accounts a request for approval needs back, or returns "" if enough approvers can log in.
func (r *round) missingApprovers(id string) string {
	s := r.s.Whole()
	names := s.DisabledApprovers(s.Approvals[id])
	if len(names) == 0 {
		return ""
	}
	return "too few approvers can log in, because the restore has disabled " + text.And(names) +
		": a security officer has to enable enough of them in WebConf first"
}
