package fsm

import "slices"

// Single keys are restored by a package that a node builds from a backup or from escrow, and imports itself. This file checks such a
// package, and decides what happens to the destruction orders and pending deletions of its keys.

// admitRestoredKeys checks a package from a backup, and cancels the pending deletions of its keys. A key with a destruction order is
// accepted only if a user has asked for that key by name. The order ends only with the receipt that proves that the key is back: see
// endOrders.
func (s *State) admitRestoredKeys(p *Package, m Meta) error {
	if len(p.Receivers) != 1 || p.Receivers[0] != m.Node || p.Auto {
		return refuse("backup-elsewhere")
	}

	if p.Backup.Escrow {
		if err := s.completeRecoveryPackage(p, m); err != nil {
			return err
		}
	} else if m.Actor.Kind == ByNode {
		return refuse("backup-by-node")
	}

	wanted := map[string]bool{}
	for _, fp := range p.Backup.Destroyed {
		wanted[fp] = true
	}

	for _, fp := range p.Keys {
		d, ordered := s.Destruction(p.Slot, fp)
		if ordered && !wanted[fp] {
			return refuse("backup-destroyed", clip(fp), p.Slot)
		}
		if s.replays(packagesEndDestructions) {
			if ordered {
				s.Destroyed = without(s.Destroyed, d.Name())
			}
		}
	}

	for _, node := range sorted(s.Keys[p.Slot]) { // cancel the deletions that other nodes are about to follow
		inv := s.Keys[p.Slot][node]
		changed := false
		for _, fp := range p.Keys {
			if !inv.Gone[fp].Due.IsZero() {
				inv.cancelDeletion(fp)
				changed = true
			}
		}
		if changed {
			s.Keys = with(s.Keys, p.Slot, with(s.Keys[p.Slot], node, inv))
		}
	}

	sealed := slices.DeleteFunc(slices.Clone(p.Keys), func(fp string) bool { return !WasSealed(s, p.Slot, fp) })
	s.orderSealsAgain(p.Slot, sealed, m.Actor.String(), m.Time)
	s.keepCopies(p.Slot, p.Keys...)
	return nil
}

// Revives reports whether p is a package from a backup in which a person has asked for the key that d destroys, and the node has yet to
// report the result of the import.
func (p Package) Revives(d Destruction) bool {
	_, answered := p.Receipts[p.Source]
	return p.Backup != nil && !answered && p.Slot == d.Slot && !p.Created.Before(d.Time) && slices.Contains(p.Backup.Destroyed, d.Key.Fingerprint)
}

// restoring reports whether a node is bringing a destroyed key back, so that the copy there must not be destroyed yet.
func (s *State) restoring(d Destruction, node string) bool {
	if s.replays(packagesEndDestructions) {
		return false
	}
	for _, p := range s.Packages {
		if p.Source == node && p.Revives(d) && s.lastTime().Before(p.Expires) {
			return true
		}
	}
	return false
}

// revived returns the destruction orders of the keys that a package from a backup brings back.
func (s *State) revived(p Package) (orders []Destruction) {
	if s.replays(packagesEndDestructions) {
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

// endOrders ends the destruction orders for the keys in back, which a node has proved to be on its token. If the node lists a key of one
// of the other orders, it is told to destroy that copy.
func (s *State) endOrders(orders []Destruction, back []string, node string) {
	ended := map[string]bool{}
	for _, d := range orders {
		if slices.Contains(back, d.Key.Fingerprint) {
			ended[d.Name()] = true
		} else if s.Keys[d.Slot][node].List().Has(d.Key.Fingerprint) {
			s.turnsUp(d.Slot, d.Key.Fingerprint, node)
		}
	}
	s.Destroyed = withoutAll(s.Destroyed, ended)
}
