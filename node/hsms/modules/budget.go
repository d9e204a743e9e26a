package modules

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// maxCallBudget is more than background work can use.
const maxCallBudget = 1000

func checkCallBudget(calls int) error {
	if calls < 0 || calls > maxCallBudget {
		return acts.Refuse("the budget must be 1 to %d calls a second", maxCallBudget)
	}
	return nil
}

// describeCallBudget words a setting for the audit log.
func describeCallBudget(calls int) string {
	if calls == 0 {
		return "default budget of calls"
	}
	return fmt.Sprintf("budget of %s a second", acts.Plural(calls, "call"))
}

// running returns a module that was started, or nil.
func (g *Registry) running(name string) *hsm.Module {
	all := g.Running()
	i := slices.IndexFunc(all, func(m *hsm.Module) bool { return m.Name() == name })
	if i < 0 {
		return nil
	}
	return all[i]
}

// effectiveBudget returns the budget of calls that applies to a module now, or zero.
func (g *Registry) effectiveBudget(name string) int {
	if mod := g.running(name); mod != nil {
		return mod.CallBudget()
	}
	return 0
}
