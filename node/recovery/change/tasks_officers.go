package change

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/domains"
)

// officerTasks returns what it takes to keep the SO PINs of a slot, apart from those that are relocked with its domain.
func (s survey) officerTasks(slot model.Slot) (list []Task) {
	locks := domains.OfficerLocks(slot, s.Backup)
	if s.ahead && slot.Domain.ID == "" && domains.HasOfficers(slot, s.Backup.KeyLock()) {
		locks = append(locks, model.SealedDomain{Lock: s.Backup.KeyLock(), Cards: s.Backup.Cards.Need > 0, Code: s.Backup.Code.Digest()})
	}

	for _, l := range locks {
		otherwise := "If that is lost first, its tokens must be replaced to join a key domain."
		if backups.OpensWithSpare(l) {
			otherwise = "If that is lost, use its spare code."
		}
		if l.Cards { // they open the lock with whichever recovery code is current
			l.Code = s.Backup.Code.Digest()
		}
		list = append(list, Task{Relock, slot.Label, fmt.Sprintf("Relock the SO PINs of slot %s, which needs %s. %s", slot.Label, s.needs(l), otherwise)})
	}

	if nodes := s.beyondRelocking(slot); len(nodes) > 0 {
		list = append(list, Task{Keep, slot.Label, fmt.Sprintf(
			"To join a key domain, the tokens of slot %s on %s need the recovery code or cards from when they were created.", slot.Label, text.And(nodes))})
	}
	return list
}

// beyondRelocking returns the nodes whose SO PINs are wrapped for a replaced lock that only they have.
func (s survey) beyondRelocking(slot model.Slot) []string {
	known := append(domains.OfficerLocks(slot, s.Backup), slot.Domain.Sealed)
	return slices.DeleteFunc(domains.EarlierOfficers(slot, s.Backup), func(node string) bool {
		return slices.ContainsFunc(known, func(l model.SealedDomain) bool { return slot.Officers[node].Lock == model.LockID(l.Lock) })
	})
}
