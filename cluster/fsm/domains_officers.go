package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyRelockOfficers(c *commands.RelockOfficers, s *state.State, m model.Meta) error {
	slot, err := s.FindLabeled(c.Slot)
	if err != nil {
		return err
	}
	if !s.RunsCeremony(c.Slot, m.Node, "domain.relock") {
		return model.Refuse("domain-no-ceremony", m.Node, c.Slot)
	}
	for _, o := range c.Officers {
		if o.Lock != model.LockID(s.Backup.KeyLock()) {
			return model.Refuse("domain-changed", c.Slot)
		}
	}

	takeOfficers(&slot, c.Officers)
	putLabeled(s, slot)
	dropUnusedOfficerLocks(s)
	return nil
}

// takeOfficers takes an SO PIN that was wrapped again only if the slot still has the SO PIN of the same token.
func takeOfficers(slot *model.Slot, officers map[string]model.Officer) {
	for _, node := range cow.SortedKeys(officers) {
		if slot.Officers[node].Serial == officers[node].Serial {
			slot.Officers = cow.With(slot.Officers, node, officers[node])
		}
	}
}

// keepOfficerLock remembers the current lock before it is replaced, because the SO PINs that it has cannot be relocked without it.
func keepOfficerLock(s *state.State) {
	if s.Protocol() < model.ProtocolOfficerLocks {
		return
	}

	b := &s.Backup
	current := model.SealedDomain{Lock: b.KeyLock(), Cards: b.Cards.Need > 0, Code: b.Code.Digest()}
	others := slices.DeleteFunc(slices.Clone(b.OfficerLocks), func(l model.SealedDomain) bool { return slices.Equal(l.Lock, current.Lock) })
	b.OfficerLocks = append(others, current)
	dropUnusedOfficerLocks(s)
}

// dropUnusedOfficerLocks forgets the replaced locks that have no SO PIN any more.
func dropUnusedOfficerLocks(s *state.State) {
	used := map[string]bool{}
	for _, slot := range s.AllSlots() {
		for _, o := range slot.Officers {
			used[o.Lock] = true
		}
	}

	var kept []model.SealedDomain
	for _, l := range s.Backup.OfficerLocks {
		if used[model.LockID(l.Lock)] {
			kept = append(kept, l)
		}
	}
	s.Backup.OfficerLocks = kept
}
