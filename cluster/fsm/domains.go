package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func applySetDomain(c *commands.SetDomain, s *state.State, m model.Meta) error {
	slot, err := s.FindLabeled(c.Slot)
	seat, seated := slot.Seats[m.Node]
	spare, refused := nextSpare(c, s, m, slot.Domain.Sealed.Spare)
	switch next := (model.Domain{ID: c.ID, Created: m.Time, By: c.By.String(), Node: m.Node, Sealed: c.Sealed}); {
	case err != nil:
		return err
	case seat.Waits || (!seated && c.ID != c.Replaces): // only an admitted token can bring a new domain key
		return model.Refuse("outside", m.Node, c.Slot)
	case !s.InCeremony(c.Slot, m.Node):
		return model.Refuse("domain-no-ceremony", m.Node, c.Slot)
	case slot.Domain.ID != c.Replaces || !next.Opens(s.Backup): // the domain, backup key or recovery code has changed meanwhile
		return model.Refuse("domain-changed", c.Slot)
	case refused != nil:
		return refused
	case slot.Domain.ID == "" && slot.WrappingKey().ID != "":
		return model.Refuse("wrapping-key-in-domain", c.Slot)
	case slot.Domain.ID == "" && s.Protocol() >= model.ProtocolOfficerLocks && s.HasEscrowed(c.Slot): // the act may only relock SO PINs
		return model.Refuse("domain-after-escrow", c.Slot)
	case c.ID == c.Replaces: // the same domain key with a new seal
		slot.Domain.Sealed = c.Sealed
	default:
		slot.Domain = next
	}

	takeOfficers(&slot, c.Officers)
	slot.Domain.Sealed.Spare = spare
	slot.DropStaleSpares()
	putLabeled(s, slot)
	dropUnusedOfficerLocks(s)
	return nil
}

const (
	spareCreate = "domain.spare"
	spareRemove = "domain.remove-spare"
)

// nextSpare returns the spare seal that a domain has after the ceremony that c reports. was is the seal in the State.
func nextSpare(c *commands.SetDomain, s *state.State, m model.Meta, was model.SpareSeal) (model.SpareSeal, error) {
	next := c.Sealed.Spare
	switch {
	// A compare-and-swap: the ceremony reports the Set that it has read. Another value means that the spare code has changed since.
	case !next.Set.Equal(was.Set):
		return next, model.Refuse("domain-changed", c.Slot)
	// The spare code stays the same. The wrapped key, Vouch and Link may be new.
	case next.Code == was.Code && model.LockID(next.Lock) == model.LockID(was.Lock):
		return next, nil
	// Adding or removing a spare code needs a running act that was authorized for that purpose. Only a ceremony that replaces the domain,
	// so that c.ID differs from c.Replaces, may drop the spare code without such an act. The old seal holds only the old domain key, and
	// the ceremony wraps the new key only for a spare code that it could verify.
	case next.Code != "" && !s.RunsCeremony(c.Slot, m.Node, spareCreate),
		next.Code == "" && c.ID == c.Replaces && !s.RunsCeremony(c.Slot, m.Node, spareRemove):
		return next, model.Refuse("domain-no-ceremony", m.Node, c.Slot)
	}
	next.Set = m.Time
	return next, nil
}
