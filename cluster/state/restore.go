package state

// Unfinished reports whether the cluster was restored, and the checklist is not finished. A restore by an older program has no checklist.
func (s *State) Unfinished() bool {
	after := s.Backup.After
	return after != nil && len(after.Nodes) > 0 && after.Finished.IsZero()
}

// IsRehearsal reports whether the cluster was restored only to rehearse a restore.
func (s *State) IsRehearsal() bool { return s.Backup.After != nil && s.Backup.After.Rehearsal }

// KeyRestored reports whether the checklist no longer waits for a key: a node has listed the key on its token since the restore, a person
// has ordered its destruction, a person has removed its last copy after the restore, or a later backup says that it was given up.
func (s *State) KeyRestored(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Has(fp) && !inv.Reported.IsZero() {
			return true
		}
		if g := inv.Gone[fp]; g.Confirmed && s.Backup.After != nil && g.At.After(s.Backup.After.Time) {
			return true
		}
	}
	_, destroyed := s.Destruction(slot, fp)
	return destroyed || s.LostSlot(slot).Keys[fp].GivenUp
}

// KeyRevived reports whether a key is on a token although a later backup says that the lost cluster had given it up, and nobody has
// decided about that yet.
func (s *State) KeyRevived(slot, fp string) bool {
	k := s.LostSlot(slot).Keys[fp]
	if _, destroyed := s.Destruction(slot, fp); !k.GivenUp || k.Dismissed || destroyed {
		return false
	}

	for _, inv := range s.Keys[slot] {
		if inv.List().Has(fp) {
			return true
		}
	}
	return false
}
