package fsm

import (
	"slices"
	"time"
)

// A backup does not have what was set up on the machines themselves: the protection of node keys, and the configuration and secrets of
// backup destinations and notification recipients. A restore records what the lost cluster had, so that the checklist can ask for it.

// A LostSetup is what the machines of a lost cluster had, and no backup brings back.
type LostSetup struct {
	Protectors   map[string]string       `json:"protectors,omitempty"`   // by node: what protected its node key, unless that was a plain file
	Destinations map[string]LostOutbound `json:"destinations,omitempty"` // by name
	Recipients   map[string]LostOutbound `json:"recipients,omitempty"`   // by name
}

// A LostOutbound is a destination or recipient that has to work again.
type LostOutbound struct {
	Address string `json:"address,omitempty"`   // empty if the cluster did not know it
	Node    string `json:"node,omitempty"`      // a node whose configuration file had it; empty if it was added for the cluster
	Secret  string `json:"secret_id,omitempty"` // identifies the lost secrets of an added one
}

// ItemDismissed reports whether an item of the checklist is dismissed as a whole. ItemKeys and ItemAccess never are: a dismissal
// covers only some keys, or the access at its time.
func (r *Restored) ItemDismissed(item string) bool {
	return item != ItemKeys && item != ItemAccess && slices.ContainsFunc(r.Dismissed, func(d Dismissal) bool { return d.Item == item })
}

// HeldByRestore reports whether a restore is unfinished, and a backup or an order with the time since is from before that restore. The
// new node's clock may be behind, so since is compared with the time of the restored backup as well.
func (s *State) HeldByRestore(since time.Time) bool {
	return s.Unfinished() && !(since.After(s.Backup.After.Time) && since.After(s.Backup.After.Made))
}

// lostSetup returns the LostSetup of the cluster whose State is s. It leaves out the destinations in configured, which the new node has.
func (s *State) lostSetup(configured []string) LostSetup {
	l := s.unfinishedSetup()
	for _, node := range sorted(s.Nodes) {
		if by := s.Nodes[node].Protector; by != "" && by != ByFile {
			l.Protectors = with(l.Protectors, node, by)
		}
		for _, r := range s.Backup.Runs[node] {
			if _, listed := l.Destinations[r.Target]; !listed && !slices.Contains(configured, r.Target) {
				l.Destinations = with(l.Destinations, r.Target, LostOutbound{Address: r.Address, Node: node})
			}
		}
	}

	for name, d := range s.Destinations {
		if !slices.Contains(configured, name) {
			l.Destinations = with(l.Destinations, name, LostOutbound{Address: d.Address, Secret: d.Secret})
		}
	}

	for _, r := range s.Notices.Recipients {
		if _, added := s.Recipients[r.Name]; !added && len(r.Nodes) > 0 {
			l.Recipients = with(l.Recipients, r.Name, LostOutbound{Node: r.Nodes[0]})
		}
	}

	for name, r := range s.Recipients {
		if r.Secret != "" {
			l.Recipients = with(l.Recipients, name, LostOutbound{Address: r.Address, Secret: r.Secret})
		}
	}
	return l
}

// unfinishedSetup returns the parts of an earlier restore's LostSetup that its checklist still waits for.
func (s *State) unfinishedSetup() (l LostSetup) {
	if !s.Unfinished() {
		return l
	}

	after := s.Backup.After
	if !after.ItemDismissed(ItemProtection) {
		l.Protectors = after.Setup.Protectors
	}
	if !after.ItemDismissed(ItemDestinations) {
		l.Destinations = after.Setup.Destinations
	}
	if !after.ItemDismissed(ItemRecipients) {
		l.Recipients = after.Setup.Recipients
	}
	return l
}
