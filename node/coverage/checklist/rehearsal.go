package checklist

import "github.com/keyferry/keyferry/cluster/fsm"

// isOnlyForReal reports whether a rehearsal leaves an item out, because it must not or need not do it.
func (f inputs) isOnlyForReal(item string) bool {
	if !f.s.IsRehearsal() {
		return false
	}

	switch item {
	case fsm.ItemCRLs, fsm.ItemClients, fsm.ItemOwner, fsm.ItemDestinations, fsm.ItemRecipients, fsm.ItemBackup, fsm.ItemAccounts:
		return true
	case fsm.ItemNodes: // one machine is enough to rehearse
		return len(f.s.Nodes) == 1
	}
	return false
}
