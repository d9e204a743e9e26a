package fsm

// ReservesNames reports whether a running act holds the names of a key until it ends.
func (s *State) ReservesNames(act Act) bool { return len(act.Claims.Items()) > 0 && s.keepsNames(act) }
