package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// RestoresElsewhere reports whether an act copies keys from a backup to a token that never had them. The first copy of a key after a
// restore of the cluster does not count, because the key has no other way back.
func (s *State) RestoresElsewhere(c *commands.BeginAct, node string) bool {
	if s.Replays(earlier.AccessByList) {
		return false
	}
	if c.Act != model.ActBackupRestore {
		return false
	}
	lost := s.LostBy(s.Slots[c.Slot])
	here := s.Keys[c.Slot][node]
	return slices.ContainsFunc(c.Keys.Items(), func(k model.ActKey) bool {
		has := here.List().Has(k.Fingerprint)
		_, had := here.Gone[k.Fingerprint]
		_, missed := lost[k.Fingerprint]
		// The token never had the key. Either the key was not lost with the cluster, or it has come back to some node already.
		return !has && !had && (!missed || s.KnowsKey(c.Slot, k.Fingerprint))
	})
}

// Restoring reports whether a node is bringing a destroyed key back, so that the copy there must not be destroyed yet.
func (s *State) Restoring(d model.Destruction, node string) bool {
	if s.Replays(earlier.PackagesEndDestructions) {
		return false
	}
	for _, p := range s.Packages {
		if p.Source == node && p.Revives(d) && s.LastTime().Before(p.Expires) {
			return true
		}
	}
	return false
}

// RevivedBy returns the destruction orders of the keys that a package from a backup brings back.
func (s *State) RevivedBy(p model.Package) (orders []model.Destruction) {
	if s.Replays(earlier.PackagesEndDestructions) {
		return nil
	}
	if p.Backup == nil {
		return nil
	}
	for _, fp := range p.Backup.Destroyed {
		if d, ordered := s.Destruction(p.Slot, fp); ordered && p.Revives(d) {
			orders = append(orders, d)
		}
	}
	return orders
}
