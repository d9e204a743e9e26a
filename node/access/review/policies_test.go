package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func withOfficers(names ...string) *state.State {
	s := changed(healthy(1), func(s *state.State) {
		s.Accounts = nil
		s.Policies = nil
	})
	for _, name := range names {
		s = withAccount(s, name, model.SecurityOfficer)
	}
	return s
}

func TestReviewOfASet(t *testing.T) {
	set := model.PolicySets()[0]
	plain := dryRun(t, withOfficers("ann", "ben", "cat"), commands.AdoptSet(set, ""))
	checkSays(t, plain, Final, set.Title, "the security officers: ann, ben and cat")
	checkSays(t, plain, Final, "No spare approver", "")
	checkSays(t, plain, Next, "Policies that stay as they are", "")
	checkSays(t, plain, Programs, "Client app", "")
	checkSays(t, plain, Next, "If you are still setting up", "inviting nodes")
	checkWarns(t, plain, "")

	s := changed(withMode(withOfficers("ann", "ben"), model.Manual), func(s *state.State) {
		s.Policies = map[string]model.Policy{"node.remove": {Act: "node.remove", Needs: 2, Role: model.SecurityOfficer}}
		s.Clients = map[string]model.Client{"app": {Name: "app", Slot: slot, Token: "hash", Rights: []string{model.RightDelete}}}
		s.Accounts = statetest.Set(s.Accounts, "new", model.Account{Name: "new", MustChange: true, Roles: []model.RoleGrant{{Role: model.CryptoOfficer}}})
	})
	r := dryRun(t, s, commands.AdoptSet(set, ""))
	checkSays(t, r, Final, "No spare approver", "If ann or ben can no longer log in")
	checkSays(t, r, Next, "Policies that stay as they are", "Remove node")
	checkSays(t, r, Programs, "Client app", "no longer delete keys")
	checkSays(t, r, Next, "What no policy prevents", "knows the code of "+slot)
	checkWarns(t, r, "a certificate for new")
}

func TestReviewOfLeavingASet(t *testing.T) {
	s := changed(withOfficers("ann", "ben", "cat"), func(s *state.State) {
		s.Policies = map[string]model.Policy{
			"key.destroy": {Act: "key.destroy", Needs: 1, Role: model.SecurityOfficer},
			"seat.admit":  {Act: "seat.admit", Needs: 1, Role: model.SecurityOfficer},
			"node.remove": {Act: "node.remove", Needs: 2, Role: model.SecurityOfficer},
		}
	})
	r := dryRun(t, s, state.LeaveSet(model.PolicySets()[0], s, ""))
	checkSays(t, r, Access, "One person with the role", "policy: Destroy key on every node; Admit node to a slot.")
	checkSays(t, r, Next, "Policies that stay", "Remove node")
}

func TestReviewOfAGapInTheSetOfASlot(t *testing.T) {
	s := changed(withOfficers("ann", "ben", "cat"), func(s *state.State) {
		guarded := s.Slots[slot]
		guarded.Policies = map[string]model.Policy{}
		for _, act := range model.PolicySets()[0].Acts(slot) {
			guarded.Policies[act] = model.Policy{Act: act, Needs: 1, Role: model.CryptoOfficer, Slot: slot}
		}
		s.Slots = statetest.Set(s.Slots, slot, guarded)
		s.Policies = map[string]model.Policy{"node.remove": {Act: "node.remove", Needs: 1, Role: model.SecurityOfficer}}
	})
	r := dryRun(t, s, &commands.RemovePolicy{Act: "node.remove"})
	checkSays(t, r, Access, "Two-person rule of slot "+slot, "declare a node stolen")
}
