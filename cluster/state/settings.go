package state

import "github.com/keyferry/keyferry/cluster/model"

// CheckLease refuses whoever does not hold the lease any more, and says who does.
func (s *State) CheckLease(id string, m model.Meta) error {
	l := s.Lease
	if l.ID == id && l.HeldBy(m.Actor, m.Node) {
		if l.Held(m.Time) {
			return nil
		}
		return model.Refuse("lease-ended", l.EndTime())
	}
	switch held := l.Held(m.Time); {
	case held && l.TakenFrom == id:
		return model.Refuse("lease-taken", l.Holder.Name, l.Node, l.Since.UTC().Format("15:04:05"), l.EndTime())
	case held && l.HeldBy(m.Actor, m.Node):
		return model.Refuse("lease-elsewhere", l.Since.UTC().Format("15:04:05 UTC"))
	case held:
		return model.Refuse("lease-held", l.Holder.Name, l.Node, l.EndTime())
	case l.TakenFrom == id:
		return model.Refuse("lease-taken-and-ended", l.Holder.Name, l.Node, l.Since.UTC().Format("15:04:05 UTC"))
	}
	return model.Refuse("lease-none")
}
