package review

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// withPolicy lets an action need the approvals of security officers, and adds three of those.
func withPolicy(s *fsm.State, act string, needs int) *fsm.State {
	for _, name := range []string{"ann", "ben", "cleo"} {
		s = withAccount(s, name, fsm.SecurityOfficer)
	}
	policy := fsm.Policy{Act: act, Needs: needs, Role: fsm.SecurityOfficer}
	return changed(s, func(s *fsm.State) { s.Policies = statetest.Set(s.Policies, act, policy) })
}

func TestAccessIsListedOnlyWhereThereMayBeKeys(t *testing.T) {
	empty := statetest.New(1, 1, 0, longAgo)
	closed := withSlot(empty, func(slot *fsm.Slot) {
		seat := slot.Seats["node1"]
		seat.State = fsm.Down
		slot.Seats = statetest.Set(slot.Seats, "node1", seat)
	})

	restoring := changed(empty, func(s *fsm.State) {
		lost := fsm.LostSlot{Label: slot, Keys: map[string]fsm.LostKey{firstKey.Fingerprint: {Label: firstKey.Label}}}
		s.Backup.After = &fsm.Restored{Time: longAgo, Nodes: []string{"node1"}, Slots: map[string]fsm.LostSlot{slot: lost}}
	})
	vanished := changed(empty, func(s *fsm.State) {
		s.Vanished = map[string]fsm.Vanished{firstKey.Fingerprint + " " + slot: {Slot: slot, Key: firstKey}}
	})

	for _, c := range []struct {
		name   string
		state  *fsm.State
		listed bool
	}{
		{"the slot has keys", healthy(1), true},
		{"it has none", empty, false},
		{"it is closed, so its listing may be outdated", closed, true},
		{"a restore awaits its key", restoring, true},
		{"its key has vanished, and may be restored", vanished, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := withAccount(withAccount(c.state, "ann", fsm.SecurityOfficer), "dan", fsm.Auditor)
			r := dryRun(t, s, &fsm.PutAccount{Name: "dan", Roles: []fsm.RoleGrant{{Role: fsm.CryptoOfficer}}})
			if r.Asks() != c.listed || slices.Contains(r.Slots, slot) != c.listed {
				t.Errorf("got %+v, want the slot listed: %t", r, c.listed)
			}
		})
	}
}

func TestPeopleWithTheCodeCanTakeKeys(t *testing.T) {
	r := dryRun(t, healthy(1), setMode(fsm.Manual))
	checkSays(t, r, Access, "Anyone who knows the authentication code on node1", "Can also take a copy of each extractable key.")
}

func TestWeakerModeIsAGainInAccess(t *testing.T) {
	r := dryRun(t, withMode(healthy(1), fsm.Manual), setMode(fsm.Generated))
	if !r.Has(Access) || !slices.Equal(r.Slots, []string{slot}) {
		t.Errorf("root can now use the keys alone, and the review is %+v", r)
	}
}

func TestWeakerPoliciesAreListed(t *testing.T) {
	for _, c := range []struct {
		name    string
		was, is fsm.Policy
		want    string
	}{
		{"fewer approvals", fsm.Policy{Needs: 2}, fsm.Policy{Needs: 1}, "needs 1 approval instead of 2"},
		{"none", fsm.Policy{Needs: 1}, fsm.Policy{}, "needs 0 approvals instead of 1"},
		{"no passkeys", fsm.Policy{Needs: 1, Signed: true}, fsm.Policy{Needs: 1}, "no longer need a passkey"},
		{"more approvals", fsm.Policy{Needs: 1}, fsm.Policy{Needs: 2}, ""},
		{"unchanged", fsm.Policy{Needs: 1, Signed: true}, fsm.Policy{Needs: 1, Signed: true}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			with := func(p fsm.Policy) *fsm.State {
				policies := map[string]fsm.Policy{"key.destroy": p}
				s := withSlot(healthy(1), func(slot *fsm.Slot) { slot.Policies = policies })
				return changed(s, func(s *fsm.State) { s.Policies = policies })
			}

			r := compare(with(c.was), with(c.is))
			checkSays(t, r, Access, "Policy on “Destroy key on every node”", c.want)
			checkSays(t, r, Access, "Policy on “Destroy key on every node” in slot Slot01", c.want)
		})
	}
}

func TestRemovingThePolicyOnEscrowEndsRecovery(t *testing.T) {
	r := compare(withPolicy(healthy(1), "escrow.recover", 1), healthy(1))
	checkSays(t, r, Keys, "Policy on “Recover key from escrow”", "nobody can recover a key")
	checkSays(t, r, Access, "Policy on “Recover key from escrow”", "")
}

func TestActionThatWaitsForApprovalIsReviewedFirst(t *testing.T) {
	s := withPolicy(healthy(3), "node.remove", 1)
	r, _ := Of(s.Review(t.Context(), riskyCommand, gateOf(s).Guard(console)))
	checkSays(t, r, Final, "Node node3", "Leaves the cluster")
	checkSays(t, r, Next, "Approval", "waits until other people have approved it")
}

// A stricter mode protects nothing while fewer people can open the copy of the key in escrow.
func TestEscrowThatIsWeakerThanTheSlot(t *testing.T) {
	for mode, want := range map[string]string{
		fsm.Generated: "Escrow undoes the protection of slot Slot01: root on a node can open the copy at any time",
		fsm.Manual:    "",
	} {
		t.Run("the escrow slot is "+mode, func(t *testing.T) {
			const escrowSlot = "Slot02"
			s := statetest.New(1, 2, 1, longAgo)
			seat := s.Slots[escrowSlot].Seats["node1"]
			seat.Mode = mode
			seat.Serial = "escrow"
			s.Slots[escrowSlot].Seats["node1"] = seat

			master := statetest.Key(escrowSlot, 0, longAgo).Fingerprint
			s.Escrow.Masters = map[string]fsm.MasterKey{master: {Slot: escrowSlot, Active: true}}
			s.Escrow.Keys = map[string]fsm.Escrowed{firstKey.Fingerprint: {Slot: slot, Label: firstKey.Label, Master: master}}

			checkWarns(t, dryRun(t, s, setMode(fsm.Manual)), want)
		})
	}
}
