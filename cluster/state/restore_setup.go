package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A backup does not have what was set up on the machines themselves: the protection of node keys, and the configuration and secrets of
// backup destinations and notification recipients. A restore records what the lost cluster had, so that the checklist can ask for it.

// HeldByRestore reports whether a restore is unfinished, and a backup or an order with the time since is from before that restore. The
// new node's clock may be behind, so since is compared with the time of the restored backup as well.
func (s *State) HeldByRestore(since time.Time) bool {
	return s.Unfinished() && !(since.After(s.Backup.After.Time) && since.After(s.Backup.After.Made))
}

// LostSetup returns the LostSetup of the cluster whose State is s. It leaves out the destinations in configured, which the new node has.
func (s *State) LostSetup(configured []string) model.LostSetup {
	l := s.unfinishedSetup()
	for _, node := range cow.SortedKeys(s.Nodes) {
		if by := s.Nodes[node].Protector; by != "" && by != model.ByFile {
			l.Protectors = cow.With(l.Protectors, node, by)
		}
		for _, r := range s.Backup.Runs[node] {
			if _, listed := l.Destinations[r.Target]; !listed && !slices.Contains(configured, r.Target) {
				l.Destinations = cow.With(l.Destinations, r.Target, model.LostOutbound{Address: r.Address, Node: node})
			}
		}
	}

	for name, d := range s.Destinations {
		if !slices.Contains(configured, name) {
			l.Destinations = cow.With(l.Destinations, name, model.LostOutbound{Address: d.Address, Secret: d.Secret})
		}
	}

	for _, r := range s.Notices.Recipients {
		if _, added := s.Recipients[r.Name]; !added && len(r.Nodes) > 0 {
			l.Recipients = cow.With(l.Recipients, r.Name, model.LostOutbound{Node: r.Nodes[0]})
		}
	}

	for name, r := range s.Recipients {
		if r.Secret != "" {
			l.Recipients = cow.With(l.Recipients, name, model.LostOutbound{Address: r.Address, Secret: r.Secret})
		}
	}
	return l
}

// unfinishedSetup returns the parts of an earlier restore's LostSetup that its checklist still waits for.
func (s *State) unfinishedSetup() (l model.LostSetup) {
	if !s.Unfinished() {
		return l
	}

	after := s.Backup.After
	if !after.ItemDismissed(model.ItemProtection) {
		l.Protectors = after.Setup.Protectors
	}
	if !after.ItemDismissed(model.ItemDestinations) {
		l.Destinations = after.Setup.Destinations
	}
	if !after.ItemDismissed(model.ItemRecipients) {
		l.Recipients = after.Setup.Recipients
	}
	return l
}
