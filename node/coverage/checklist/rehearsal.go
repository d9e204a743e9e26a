package checklist

import "github.com/keyferry/keyferry/cluster/model"

// isOnlyForReal reports whether a rehearsal leaves an item out, because it must not or need not do it.
func (f inputs) isOnlyForReal(item string) bool {
	if !f.s.IsRehearsal() {
		return false
	}

	switch item {
	case model.ItemCRLs, model.ItemClients, model.ItemOwner, model.ItemDestinations, model.ItemRecipients, model.ItemBackup, model.ItemAccounts,
		model.ItemProvider:
		return true
	case model.ItemNodes: // one machine is enough to rehearse
		return len(f.s.Nodes) == 1
	}
	return false
}
