package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

func applyTakeLease(c *commands.TakeLease, s *state.State, m model.Meta) error {
	switch l := s.Lease; {
	case !l.Held(m.Time):
		s.Lease = model.Lease{ID: c.ID, Holder: m.Actor, Node: m.Node, Since: m.Time, Until: m.Time.Add(model.LeaseTime)}
	case l.HeldBy(m.Actor, m.Node):
		l.Until = m.Time.Add(model.LeaseTime)
		s.Lease = l
	default:
		return model.Refuse("settings-busy", l.Holder.Name, l.Node, l.EndTime())
	}
	return nil
}

func applyTakeOverLease(c *commands.TakeOverLease, s *state.State, m model.Meta) error {
	l := s.Lease
	if l.ID != c.From || l.Holder != c.Holder || !l.Held(m.Time) {
		if l.Held(m.Time) {
			return model.Refuse("settings-another", l.Holder.Name, l.Node)
		}
		return model.Refuse("settings-free")
	}
	if l.HeldBy(m.Actor, m.Node) {
		return model.Refuse("settings-yours")
	}
	before := l.Holder
	s.Lease = model.Lease{ID: c.ID, Holder: m.Actor, Node: m.Node, Since: m.Time, Until: m.Time.Add(model.LeaseTime), TakenFrom: l.ID, Before: &before}
	return nil
}

func applyExtendLease(s *state.State, m model.Meta) error {
	s.Lease.Until = m.Time.Add(model.LeaseTime)
	return nil
}

func applyReleaseLease(s *state.State, m model.Meta) error {
	s.Lease.Until = m.Time
	return nil
}

func applySetSettings(c *commands.SetSettings, s *state.State, m model.Meta) error {
	if c.Replaces != s.Settings.Version {
		return model.Refuse("settings-changed", rules.AuthorOrSomebody(model.By(s.Settings.By).Name))
	}
	if err := state.CheckOffline(s); c.Offline && err != nil {
		return err
	}
	s.Settings = c.Settings()
	s.Settings.Set, s.Settings.By, s.Settings.Version = m.Time, m.Actor.String(), s.Index
	s.Lease.Until = m.Time
	return nil
}
