package world

import (
	"cmp"
	"slices"
)

// NeedsAcceptance reports whether a node or the backups lack a key that cannot be copied.
func (w *World) NeedsAcceptance(v *View, k *Key) bool {
	r, _ := v.Row(k)
	return k.Usable() && k.Stays() && (r.Accepted == nil || v.Backup(k).Ended) && (v.Backup(k).Status != "backed-up" || len(w.Holders(k)) < len(w.Members))
}

// Anywhere reports whether a key has a state on some node.
func (v *View) Anywhere(k *Key, state string) bool {
	r, _ := v.Row(k)
	for _, s := range r.Nodes {
		if s == state {
			return true
		}
	}
	return false
}

// Remedy reports whether anything is wrong with the cluster, apart from its backups, and returns a step against the first such thing.
func (w *World) Remedy(v *View) (Step, bool) {
	for _, m := range w.Members {
		if !m.Running() {
			return Step{Action: "start-node", Node: m.Name}, true
		}
	}

	if w.HasChecklist(v) {
		return Step{Action: "finish-checklist", Node: w.First().Name}, true
	}
	if w.LockedOut {
		return Step{Action: "reinstate-custodians", Node: w.First().Name}, true
	}
	if len(w.Members) == 1 {
		return Step{Action: "add-node", Node: NodeNames[slices.IndexFunc(NodeNames, func(name string) bool { return w.Member(name) == nil })]}, true
	}

	for _, slot := range SlotNames {
		for _, m := range w.Members {
			switch s := w.Slots[slot]; {
			case m.Seats[slot] == nil:
				return Step{Action: "add-slot", Node: m.Name, Slot: slot}, true
			case m.Failed(slot):
				return Step{Action: "repair-token", Node: m.Name, Slot: slot}, true
			case !m.Open(slot):
				return Step{Action: "open-slot", Node: m.Name, Slot: slot}, true
			case s.Limited:
				return Step{Action: "set-uses", Node: m.Name, Slot: slot, How: "all"}, true
			case s.Sync != "automatic":
				return Step{Action: "set-sync", Node: m.Name, Slot: slot, How: "automatic"}, true
			}
		}
	}

	for _, name := range ClientNames {
		if action := w.clientRemedy(name); action != "" {
			return Step{Action: action, Node: w.First().Name, Client: name}, true
		}
	}

	for _, k := range w.Keys {
		if action, how := w.keyRemedy(v, k); action != "" {
			return Step{Action: action, Node: append(w.Holders(k), w.First())[0].Name, Key: k.Number, How: how}, true
		}
	}
	return Step{}, false
}

// keyRemedy returns the action, and its variant, against the first thing that is wrong with a key. The action is empty if there is nothing
// to do.
func (w *World) keyRemedy(v *View, k *Key) (action, how string) {
	switch holders := len(w.Holders(k)); {
	case k.Request != "":
		return "withdraw-request", ""
	case k.Escrowed && !cmp.Or(w.MasterOf(v, k), k).Usable(): // its master key is gone
		return "remove-escrow", ""
	case !k.Expected() && v.Escrow.IsMaster(k) && w.Find(func(o *Key) bool { return w.MasterOf(v, o) == k }) == nil: // an ended master key that no key needs
		return "remove-master", ""
	case !k.Expected():
	// Only keys with an even number are restored, so that other lost keys get their loss confirmed.
	case holders == 0 && len(k.Files) > 0 && k.Number%2 == 0 && w.Twin(k) == nil:
		return "restore-key", ""
	// The keys under a vanished master key leave escrow first.
	case k.Vanished && w.Find(func(o *Key) bool { return o.Escrowed && w.MasterOf(v, o) == k }) != nil:
	case holders == 0:
		return "confirm-loss", ""
	case k.Unsure || w.Twin(k) != nil:
		return "destroy-key", ""
	case w.Expiring[k.Certs]:
		return "renew", ""
	case w.NeedsCopyOfBackup(v, k):
		return "copy-local-backup", ""
	case w.NeedsAcceptance(v, k):
		return "accept-key", ""
	case !k.Stays() && holders < len(w.Members), k.Sealed && v.Anywhere(k, "removed"):
		return "decide-deletion", "restore"
	case w.CRLs[k.Fingerprint] != nil && w.CRLs[k.Fingerprint].Due:
		return "sign-list", ""
	}

	return "", ""
}

func (w *World) HasChecklist(v *View) bool {
	return w.WentBack && v.Reports("recovery_unchecked", "rolled_back")
}
