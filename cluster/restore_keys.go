package cluster

// admitRestoredKeys admits the keys of a package from a backup. A key that was destroyed everywhere is admitted only if a user has
// named it. Its destruction order then ends, or every node would destroy the key again.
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
		if ordered {
			s.Destroyed = without(s.Destroyed, d.Name())
		}
	}
	for _, node := range sorted(s.Keys[p.Slot]) { // a deletion that others are about to follow ends, too
		inv, changed := s.Keys[p.Slot][node], false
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
	return nil
}
