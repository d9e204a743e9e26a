package situation

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/node/coverage"
)

// Sees reports whether Problems would list a problem if it existed. Only then does its absence show that it is over: the slots
// of a node that is offline are not listed, and neither are the keys that a closed slot lacks.
func (v *Situation) Sees(id Identity) bool {
	k := KindOf(id.Kind)
	switch {
	case v.Left != nil || !v.Removed.IsZero():
		return false
	case k.Local && id.Node != "" && id.Node != v.Node:
		return false
	}
	return k.visible == nil || k.visible(v, id)
}

func hasMajority(v *Situation, _ Identity) bool { return v.Status.Quorum }

func adminOpen(v *Situation, _ Identity) bool { return v.AdminOpen }

func allAnswer(v *Situation, _ Identity) bool { return len(v.Silent()) == 0 }

// nodeAnswers also holds for a node that was removed, whose problems are no longer those of the cluster.
func nodeAnswers(v *Situation, id Identity) bool {
	_, member := v.State.Nodes[id.Node]
	return !member || v.Seen[id.Node].Answers
}

// otherNodeAnswers is for clocks: a node cannot compare its clock with itself, only with all others.
func otherNodeAnswers(v *Situation, id Identity) bool {
	if id.Node != v.Node {
		return nodeAnswers(v, id)
	}
	return !slices.ContainsFunc(v.Names(), func(n string) bool { return !v.Seen[n].Answers || v.Seen[n].Clock.Past(v.ClockLimit) })
}

// slotOpen reports whether the slot is open on the node, or is no longer there.
func slotOpen(v *Situation, id Identity) bool {
	node := id.Node
	if node == "" {
		node = v.Node
	}
	if _, there := v.State.Slots[id.Subject].Seats[node]; !there {
		return true
	}
	return slices.ContainsFunc(v.seatsOn(node), func(s seatOf) bool { return s.Label == id.Subject && s.State == cluster.Active })
}

func ownSlotsOpen(v *Situation, _ Identity) bool { return v.Active() == len(v.Slots) }

func appNotWaiting(v *Situation, id Identity) bool { return v.AppWaits[id.Subject] == "" }

func clientNotExpired(v *Situation, id Identity) bool {
	c, there := v.State.SigningClients[id.Subject]
	return !there || c.Suspended || c.Until.After(v.Now) || v.Now.Sub(c.Contact().Used) >= clientInUse
}

// hidden reports whether a test holds for a key on a node that takes part in the slot, but cannot be asked now.
func (v *Situation) hidden(test func(k coverage.KeyCoverage, node string) bool) bool {
	for _, k := range v.Coverage {
		if !k.Has(coverage.Unknown, coverage.SlotDown) {
			continue
		}
		for node, p := range k.Nodes {
			if p != coverage.Unknown && p != coverage.SlotDown {
				continue
			}
			slot := v.State.Slots[k.Slot]
			if seat, has := slot.Seats[node]; has && !seat.Waits && slot.Sync.Takes(node) && k.Accepted == nil && test(k, node) {
				return true
			}
		}
	}
	return false
}

// noHiddenGap reports whether the nodes that cannot be asked had all keys when they last listed them.
func noHiddenGap(v *Situation, _ Identity) bool {
	return !v.hidden(func(k coverage.KeyCoverage, node string) bool { return !slices.Contains(k.Holders, node) })
}

// noHiddenDifference reports whether the nodes that cannot be asked had the same names and objects as the others.
func noHiddenDifference(v *Situation, _ Identity) bool {
	return !v.hidden(func(k coverage.KeyCoverage, node string) bool {
		held := v.State.Keys[k.Slot]
		own, has := held[node].Keys[k.Key.Fingerprint]
		return has && slices.ContainsFunc(k.Holders, func(other string) bool {
			h := held[other].Keys[k.Key.Fingerprint]
			return h.ID != own.ID || h.Label != own.Label || h.Stored != own.Stored || h.Certs != own.Certs
		})
	})
}

func nodeLacksNothing(v *Situation, id Identity) bool {
	return nodeAnswers(v, id) && !v.hidden(func(_ coverage.KeyCoverage, node string) bool { return node == id.Node })
}

func backupsKnown(v *Situation, _ Identity) bool {
	b := NewBackups(v)
	return b.Code != nil && b.Code.Confirmed && b.Coverage.Known
}

// backupStored reports whether a backup exists that the current recovery code opens.
func backupStored(v *Situation, id Identity) bool {
	if c := v.BackedUp(); c.Known {
		return backupsKnown(v, id) && c.Guards != catalog.Missing
	}
	return !NewBackups(v).Newest.IsZero()
}

func keysBackedUp(v *Situation, id Identity) bool {
	return backupsKnown(v, id) && NewBackups(v).Coverage.Count[catalog.Missing] == 0
}

func keysBackedUpElsewhere(v *Situation, id Identity) bool {
	c := NewBackups(v).Coverage
	return keysBackedUp(v, id) && c.Count[catalog.Outdated]+c.Count[catalog.Local] == 0
}

// destinationWorks reports whether the destination has a good backup, or is no longer there.
func destinationWorks(v *Situation, id Identity) bool {
	return !slices.ContainsFunc(v.State.Backup.Runs[id.Node], func(r cluster.BackupRun) bool { return r.Target == id.Subject && r.Good.IsZero() })
}

func drillPassed(v *Situation, _ Identity) bool {
	d := NewBackups(v).Drilled()
	return d != nil && v.Now.Sub(d.Time).Abs() < drillMost
}
