package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/node/base/acts"
)

// overdueAfter is longer than a leader election or the restart of a module.
const overdueAfter = 5 * time.Second

// Overdue lists the checks and reports that have been failing on this node for some time.
func (m *Member) Overdue() []acts.Overdue {
	return m.lasting(slices.Concat(m.host.Overdue.All(), m.Keys.Hanging(), m.Signing.Unrecordable()))
}

// lasting sorts failures, and drops those that have just begun or no longer matter.
func (m *Member) lasting(list []acts.Overdue) []acts.Overdue {
	list = slices.DeleteFunc(list, func(o acts.Overdue) bool {
		if o.What == acts.DueSlot {
			if there, _ := m.slots.Opened(o.Name); !there { // it was removed meanwhile
				return true
			}
		}
		return time.Since(o.Since) < overdueAfter
	})
	slices.SortFunc(list, func(a, b acts.Overdue) int { return cmp.Or(cmp.Compare(a.What, b.What), cmp.Compare(a.Name, b.Name)) })
	return list
}

// Pending names the jobs, scans, copies, backups and self-tests that run or are about to. Tests wait for them with nodetest.Settle.
func (m *Member) Pending() []string { return m.host.Work.Pending() }
