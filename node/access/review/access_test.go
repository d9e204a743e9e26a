package review

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// withPolicy lets an action need the approvals of security officers, and adds three of those.
func withPolicy(s *state.State, act string, needs int) *state.State {
	for _, name := range []string{"ann", "ben", "cleo"} {
		s = withAccount(s, name, model.SecurityOfficer)
	}
	policy := model.Policy{Act: act, Needs: needs, Role: model.SecurityOfficer}
	return changed(s, func(s *state.State) { s.Policies = statetest.Set(s.Policies, act, policy) })
}

func TestAccessIsListedOnlyWhereThereMayBeKeys(t *testing.T) {
	empty := statetest.New(1, 1, 0, longAgo)
	closed := withSlot(empty, func(slot *model.Slot) {
		seat := slot.Seats["node1"]
		seat.State = model.Down
		slot.Seats = statetest.Set(slot.Seats, "node1", seat)
	})

	restoring := changed(empty, func(s *state.State) {
		lost := model.LostSlot{Label: slot, Keys: map[string]model.LostKey{firstKey.Fingerprint: {Label: firstKey.Label}}}
		s.Backup.After = &model.Restored{Time: longAgo, Nodes: []string{"node1"}, Slots: map[string]model.LostSlot{slot: lost}}
	})
	vanished := changed(empty, func(s *state.State) {
		s.Vanished = map[string]model.Vanished{firstKey.Fingerprint + " " + slot: {Slot: slot, Key: firstKey}}
	})

	for _, c := range []struct {
		name   string
		state  *state.State
		listed bool
	}{
		{"the slot has keys", healthy(1), true},
		{"it has none", empty, false},
		{"it is closed, so its listing may be outdated", closed, true},
		{"a restore awaits its key", restoring, true},
		{"its key has vanished, and may be restored", vanished, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := withAccount(withAccount(c.state, "ann", model.SecurityOfficer), "dan", model.Auditor)
			r := dryRun(t, s, &commands.PutAccount{Name: "dan", Roles: []model.RoleGrant{{Role: model.CryptoOfficer}}})
			if r.Asks() != c.listed || slices.Contains(r.Slots, slot) != c.listed {
				t.Errorf("got %+v, want the slot listed: %t", r, c.listed)
			}
		})
	}
}

func TestPeopleWithTheCodeCanTakeKeys(t *testing.T) {
	r := dryRun(t, healthy(1), setMode(model.Manual))
	checkSays(t, r, Access, "Anyone who knows the authentication code on node1", "Can also take a copy of each extractable key.")
}

func TestWeakerModeIsAGainInAccess(t *testing.T) {
	r := dryRun(t, withMode(healthy(1), model.Manual), setMode(model.Generated))
	if !r.Has(Access) || !slices.Equal(r.Slots, []string{slot}) {
		t.Errorf("root can now use the keys alone, and the review is %+v", r)
	}
}

func TestWeakerPoliciesAreListed(t *testing.T) {
	for _, c := range []struct {
		name    string
		was, is model.Policy
		want    string
	}{
		{"fewer approvals", model.Policy{Needs: 2}, model.Policy{Needs: 1}, "needs 1 approval instead of 2"},
		{"none", model.Policy{Needs: 1}, model.Policy{}, "needs 0 approvals instead of 1"},
		{"no passkeys", model.Policy{Needs: 1, Signed: true}, model.Policy{Needs: 1}, "no longer need a passkey"},
		{"more approvals", model.Policy{Needs: 1}, model.Policy{Needs: 2}, ""},
		{"unchanged", model.Policy{Needs: 1, Signed: true}, model.Policy{Needs: 1, Signed: true}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			with := func(p model.Policy) *state.State {
				policies := map[string]model.Policy{"key.destroy": p}
				s := withSlot(healthy(1), func(slot *model.Slot) { slot.Policies = policies })
				return changed(s, func(s *state.State) { s.Policies = policies })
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
	r, _ := Of(gateOf(s).Guard(console).Review(t.Context(), s, riskyCommand))
	checkSays(t, r, Final, "Node node3", "Leaves the cluster")
	checkSays(t, r, Next, "Approval", "waits until other people have approved it")
}

// A stricter mode protects nothing while fewer people can open the copy of the key in escrow.
func TestEscrowThatIsWeakerThanTheSlot(t *testing.T) {
	for mode, want := range map[string]string{
		model.Generated: "Escrow undoes the protection of slot Slot01: root on a node can open the copy at any time",
		model.Manual:    "",
	} {
		t.Run("the escrow slot is "+mode, func(t *testing.T) {
			checkWarns(t, dryRun(t, withEscrow(mode), setMode(model.Manual)), want)
		})
	}
}

const escrowSlot = "Slot02"

// withEscrow returns a node whose first key is in escrow. The slot of the master escrow key has an authentication mode.
func withEscrow(mode string) *state.State {
	s := statetest.New(1, 2, 1, longAgo)
	seat := s.Slots[escrowSlot].Seats["node1"]
	seat.Mode = mode
	seat.Serial = "escrow"
	s.Slots[escrowSlot].Seats["node1"] = seat

	master := statetest.Key(escrowSlot, 0, longAgo).Fingerprint
	s.Escrow.Masters = map[string]model.MasterKey{master: {Slot: escrowSlot, Active: true}}
	s.Escrow.Keys = map[string]model.Escrowed{firstKey.Fingerprint: {Slot: slot, Label: firstKey.Label, Master: master}}
	return s
}

// The command that gives a slot custodians is for the whole cluster, so its preview names no slot.
func TestEscrowThatIsWeakerThanCustodians(t *testing.T) {
	before := withEscrow(model.Generated)
	after := withSlot(before, func(slot *model.Slot) {
		slot.Custody = []model.Split{{Generation: 1, Threshold: 2, Nodes: []string{"node1"}}}
	})

	c := comparison{Preview: state.Preview{Before: before, After: after}, now: longAgo, peers: fakePeers{}}
	checkWarns(t, c.run(), "Escrow undoes the protection of slot Slot01: root on a node can open the copy at any time")
	checkWarns(t, compare(after, after), "")
}

func TestAccessToAMasterKeyListsTheKeysUnderIt(t *testing.T) {
	begin := setMode(model.Manual)
	begin.Slot = escrowSlot
	begin.Object = "slot/" + escrowSlot

	r := dryRun(t, withEscrow(model.Generated), begin)
	checkSays(t, r, Access, "Anyone who knows the authentication code on node1",
		"Keys in slot Slot01, through their master escrow key in slot Slot02: Can open the copy in escrow alone")
}

func TestNewPolicyNamesTheExportsThatItCloses(t *testing.T) {
	s := changed(withPolicy(healthy(1), model.ActKeyDestroy, 1), func(s *state.State) {
		s.Exports = map[string]model.Export{"kms": {Slot: slot, Recipient: "kms", Fingerprint: "ab", Until: time.Now().Add(time.Hour)}}
	})

	for act, want := range map[string]string{model.ActExportOpen: "It is closed", model.ActKeyRemoveHere: ""} {
		r := dryRun(t, s, &commands.SetPolicy{Act: act, Needs: 1, Role: model.SecurityOfficer})
		checkSays(t, r, Programs, `Export from slot Slot01 to "kms" (SHA-256 ab)`, want)
	}
}
