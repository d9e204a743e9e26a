package slots

import "slices"

// Know registers this node's tokens with a module that has just started, to distinguish them from others with the same serial number.
func (s *table) Know(module string) {
	for _, r := range s.recordsOf(module) {
		s.know(r)
	}
}

// KeepsCodesOf reports whether the node stores codes for a module's tokens, including those of removed slots.
func (s *table) KeepsCodesOf(module string) bool {
	return slices.ContainsFunc(s.recordsOf(module), func(r seatRecord) bool { return r.Code != nil || r.Pending != nil })
}

// recordsOf returns the records of a module's tokens, including those of removed slots.
func (s *table) recordsOf(module string) []seatRecord {
	var list []seatRecord
	s.mu.Lock()
	for _, t := range s.seats {
		list = append(list, t.rec)
	}
	list = append(list, s.unfinished...)
	s.mu.Unlock()
	s.recordStore.mu.Lock()
	for _, r := range s.left {
		list = append(list, r)
	}
	s.recordStore.mu.Unlock()
	return slices.DeleteFunc(list, func(r seatRecord) bool { return r.Module != module })
}
