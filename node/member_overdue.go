package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/node/acts"
)

const (
	// overdueAfter is longer than the cluster takes for a new leader, and an HSM's module for a new start.
	overdueAfter = 5 * time.Second
)

// Overdue lists what this node could not find out or tell the cluster for some time.
func (m *Member) Overdue() []acts.Overdue {
	list := slices.DeleteFunc(append(m.host.Overdue.All(), m.Keys.Hanging()...), func(o acts.Overdue) bool {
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
