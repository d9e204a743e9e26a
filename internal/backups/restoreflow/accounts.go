package restoreflow

import (
	"slices"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// waitingForAccount returns a step that waits for one of some accounts, which the restore may have disabled. A request from the command
// line needs one more approval than that of an account, and too few approvers may have taken part for that.
func (r *round) waitingForAccount(a Action, text string, helps func(fsm.Account) bool) Step {
	step := waiting(a, Account, text)
	step.InWebConf = slices.ContainsFunc(r.s.StillClosed(), func(name string) bool {
		return helps(r.s.Accounts[name]) && !r.s.RootCanEnable(r.m.Name(), name)
	})
	if step.InWebConf {
		step.Text += " A security officer has to ask for disabled accounts in WebConf: from the command line, that needs more approvers than can log in."
	}
	return step
}
