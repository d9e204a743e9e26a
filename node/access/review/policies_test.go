package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func withOfficers(names ...string) *fsm.State {
	s := changed(healthy(1), func(s *fsm.State) {
		s.Accounts = nil
		s.Policies = nil
	})
	for _, name := range names {
		s = withAccount(s, name, fsm.SecurityOfficer)
	}
	return s
}

func TestReviewOfASet(t *testing.T) {
	set := fsm.PolicySets()[0]
	plain := dryRun(t, withOfficers("ann", "ben", "cat"), set.Adopt(""))
	checkSays(t, plain, Final, set.Title, "the security officers: ann, ben and cat")
	checkSays(t, plain, Final, "No spare approver", "")
	checkSays(t, plain, Next, "Policies that stay as they are", "")
	checkSays(t, plain, Programs, "Client app", "")
	checkSays(t, plain, Next, "If you are still setting up", "inviting nodes")
	checkWarns(t, plain, "")

	s := changed(withMode(withOfficers("ann", "ben"), fsm.Manual), func(s *fsm.State) {
		s.Policies = map[string]fsm.Policy{"node.remove": {Act: "node.remove", Needs: 2, Role: fsm.SecurityOfficer}}
		s.SigningClients = map[string]fsm.SigningClient{"app": {Name: "app", Slot: slot, Token: "hash", Rights: []string{fsm.RightDelete}}}
		s.Accounts = statetest.Set(s.Accounts, "new", fsm.Account{Name: "new", MustChange: true, Roles: []fsm.RoleGrant{{Role: fsm.CryptoOfficer}}})
	})
	r := dryRun(t, s, set.Adopt(""))
	checkSays(t, r, Final, "No spare approver", "If ann or ben can no longer log in")
	checkSays(t, r, Next, "Policies that stay as they are", "Remove node")
	checkSays(t, r, Programs, "Client app", "no longer delete keys")
	checkSays(t, r, Next, "What no policy prevents", "knows the code of "+slot)
	checkWarns(t, r, "a certificate for new")
}

func TestReviewOfLeavingASet(t *testing.T) {
	s := changed(withOfficers("ann", "ben", "cat"), func(s *fsm.State) {
		s.Policies = map[string]fsm.Policy{
			"key.destroy": {Act: "key.destroy", Needs: 1, Role: fsm.SecurityOfficer},
			"seat.admit":  {Act: "seat.admit", Needs: 1, Role: fsm.SecurityOfficer},
			"node.remove": {Act: "node.remove", Needs: 2, Role: fsm.SecurityOfficer},
		}
	})
	r := dryRun(t, s, fsm.PolicySets()[0].Leave(s, ""))
	checkSays(t, r, Access, "One person with the role", "policy: Destroy key on every node; Admit node to a slot.")
	checkSays(t, r, Next, "Policies that stay", "Remove node")
}

func TestReviewOfAGapInTheSetOfASlot(t *testing.T) {
	s := changed(withOfficers("ann", "ben", "cat"), func(s *fsm.State) {
		guarded := s.Slots[slot]
		guarded.Policies = map[string]fsm.Policy{}
		for _, act := range fsm.PolicySets()[0].Acts(slot) {
			guarded.Policies[act] = fsm.Policy{Act: act, Needs: 1, Role: fsm.CryptoOfficer, Slot: slot}
		}
		s.Slots = statetest.Set(s.Slots, slot, guarded)
		s.Policies = map[string]fsm.Policy{"node.remove": {Act: "node.remove", Needs: 1, Role: fsm.SecurityOfficer}}
	})
	r := dryRun(t, s, &fsm.RemovePolicy{Act: "node.remove"})
	checkSays(t, r, Access, "Two-person rule of slot "+slot, "declare a node stolen")
}
