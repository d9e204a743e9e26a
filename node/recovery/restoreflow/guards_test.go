package restoreflow

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestKeyWaitsForABetterGuardedToken(t *testing.T) {
	t.Parallel()
	lost := withSlot(statetest.WithKey(lostCluster(webKey), slot, "node2", rootKey), func(s *model.Slot) {
		seat := s.Seats["node2"]
		seat.Mode = model.Manual
		s.Seats = statetest.Set(s.Seats, "node2", seat)
	})
	const place = "a token in manual mode, as on node2"

	m := newMachine(t)
	m.add(archive{state: lost, node: "node2"})
	checkText(t, "warnings", m.unlockedPlan().Warnings, "root: not restored on this node, but only to "+place)

	s := withToken(restored(lost), "node1", webKey)
	s.Backup.After.Slots[slot] = model.LostSlot{Label: slot, Keys: state.LostKeysOf(lost, slot, nil), Access: state.LostAccessOf(lost, slot)}
	m = newMember(t, s)
	m.add(archive{state: lost, node: "node2"})
	m.unlock(recoveryCode)
	checkStep(t, m.nextImport(), Waiting, Person, "root: only for "+place)

	elsewhere := withToken(s, "node2", rootKey, webKey)
	checkStep(t, newMember(t, elsewhere).round().lastStep(elsewhere.Slots[slot]), Done, "", "The token has 1 key.")
}

func TestOnlyEarlierCertificatesMakeAFileOutdated(t *testing.T) {
	t.Parallel()
	before := lostCluster(rootKey)
	certified := renamed(rootKey, "root-2025")
	certified.Certificates = 1
	certified.Certs = model.NewCerts([]string{rootKey.Fingerprint})

	for want, last := range map[State]model.Held{Pending: renamed(rootKey, "root-2025"), Waiting: certified} {
		m := newMember(t, restored(later(withKeys(before, last))))
		m.add(archive{state: before})
		m.unlock(recoveryCode)
		if step := m.nextImport(); step.State != want || step.Outdated != (want == Waiting) {
			t.Errorf("with %d later certificates: %+v", last.Certificates, step)
		}
	}
}
