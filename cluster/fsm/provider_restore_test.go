package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/testenv"
)

var (
	onlyOfficer = []model.RoleGrant{{Role: model.SecurityOfficer}}
	ofSlotCA    = []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"ca"}}}
	addSlotCA   = step{"node1", anna, &commands.PutSeat{Slot: "ca", Seat: testSeat("100")}}
)

func localOfficer(name string, by model.Actor) step {
	return step{"node1", by, &commands.PutAccount{Name: name, Hash: testHash, Roles: onlyOfficer, New: true}}
}

// companyOfficers has the local officer anna, and the company officers peter and petra.
func companyOfficers(t *testing.T) *state.State {
	t.Helper()
	return withCompanyAccount(t, withCompanyAccount(t, company(t), "peter", everyRole...), "petra", everyRole...)
}

// ifApproved returns the result of a command of root that gets all its approvals.
func ifApproved(s *state.State, cmd commands.Command) (*state.State, error) {
	m := model.Meta{Time: epoch, Node: "node1", Actor: console}
	if err := authorize(s, cmd, m); err != nil {
		return s, err
	}

	after := s.ScratchCopy()
	if err := apply(cmd, after, m); err != nil {
		return s, err
	}
	return after, nil
}

func TestPoliciesNeedLocalApprovers(t *testing.T) {
	adopt := step{"node1", anna, commands.AdoptSet(twoPerson, "")}
	s := companyOfficers(t)
	if _, err := try(t, s, adopt); err == nil || !strings.Contains(err.Error(), "needs 2 local accounts with the role security-officer") {
		t.Errorf("the rule with one local officer: %v", err)
	}

	s = play(t, s, localOfficer("bob", console), addSlotCA, adopt)
	removal := &commands.RemoveAccount{Name: "bob"}
	for _, cmd := range []commands.Command{
		removal, &commands.ResetPassword{Name: "bob", Link: testLink("bob")}, &commands.PutAccount{Name: "bob"},
		&commands.PutAccount{Name: "bob", Roles: onlyOfficer, Disabled: true},
		&commands.SetPolicy{Act: model.ActSlotCreate, Needs: 2, Role: model.SecurityOfficer},
	} {
		wantOutcome(t, s, asks("a", "node1", anna, cmd), "local-approvers")
	}

	// A temporary password shuts bob out, and then he can be replaced but not just removed.
	s, err := ifApproved(s, &commands.ResetPassword{Name: "bob", Hash: testHash})
	obstacles := strings.Join(RestoreObstacles(s), "\n")
	if err != nil || !strings.Contains(obstacles, "Company accounts take no part in a restore, nor do accounts with a temporary password (bob)") {
		t.Errorf("after a reset: %v, %s", err, obstacles)
	}
	wantOutcome(t, s, asks("a", "node1", anna, removal), "local-approvers")

	for _, cmd := range []commands.Command{localOfficer("berta", console).cmd, removal} {
		if s, err = ifApproved(s, cmd); err != nil {
			t.Errorf("replacing bob, %s: %v", cmd.Kind(), err)
		}
	}
}

func TestSlotPoliciesNeedLocalOfficers(t *testing.T) {
	s := play(t, company(t), addSlotCA)
	s = withCompanyAccount(t, withCompanyAccount(t, s, "peter", ofSlotCA...), "petra", ofSlotCA...)
	policy := step{"node1", anna, &commands.SetPolicy{Slot: "ca", Act: model.ActBackupRestore, Needs: 1, Role: model.CryptoOfficer}}
	wantOutcome(t, s, policy, "local-officers")

	s = play(t, s, person("ida", ofSlotCA...), policy)
	wantOutcome(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "ida"}}, "local-officers")

	s = play(t, s, step{"node1", anna, &commands.PutAccount{Name: "ida", Roles: ofSlotCA, Disabled: true}})
	if obstacles := strings.Join(RestoreObstacles(s), "\n"); !strings.Contains(obstacles, "nor do disabled accounts (ida)") {
		t.Errorf("after ida has left: %s", obstacles)
	}
}

// randomAccessChange returns any command that decides who approves, except for those that shut a person out of a restore on purpose.
func randomAccessChange(random *rand.Rand, s *state.State, n int) commands.Command {
	names := cow.SortedKeys(s.Accounts)
	name := names[random.IntN(len(names))]
	role := []string{model.SecurityOfficer, model.CryptoOfficer, model.Auditor}[random.IntN(3)]
	roles := [][]model.RoleGrant{everyRole, onlyOfficer, {{Role: role}}}[random.IntN(3)]
	acts := []string{model.ActSlotCreate, model.ActBackupRestore, model.ActAccountPut, model.ActExport}

	changes := []commands.Command{
		&commands.PutAccount{Name: fmt.Sprint("local", n), Hash: testHash, Roles: roles, New: true},
		&commands.PutAccount{Name: name, Roles: roles},
		&commands.PutAccount{Name: name, Roles: s.Accounts[name].Roles, Disabled: !s.Accounts[name].Disabled},
		&commands.RemoveAccount{Name: name},
		&commands.ResetPassword{Name: name, Link: testLink(name)},
		&commands.SetPolicy{Act: acts[random.IntN(len(acts))], Needs: 1 + random.IntN(2), Role: role},
		commands.AdoptSet(twoPerson, ""),
	}
	return changes[random.IntN(len(changes))]
}

func TestLocalAccountsRestoreEachAcceptedState(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	start := companyOfficers(t)
	guarded := 0
	for range 30 {
		s := start
		for n := range 20 {
			s, _ = ifApproved(s, randomAccessChange(random, s, n))
			if len(s.Policies) > 0 && rules.HasCompanyAccounts(s) {
				guarded++
				checkRestorableByLocals(t, s)
			}
		}
	}

	if guarded < 50 {
		t.Errorf("only %d states had policies and company accounts", guarded)
	}
}

// checkRestorableByLocals gives s a slot, and requires that no obstacle would go away if the company accounts had passwords.
func checkRestorableByLocals(t *testing.T, s *state.State) {
	t.Helper()
	s = s.ScratchCopy()
	s.Slots = cow.With(s.Slots, "ca", model.Slot{Label: "ca"})

	allLocal := s
	for name, a := range s.Accounts {
		a = a.WithoutBinding()
		a.MustChange = false
		allLocal = changeAccount(allLocal, name, func(changed *model.Account) { *changed = a })
	}
	if obstacles := RestoreObstacles(s); len(obstacles) > len(RestoreObstacles(allLocal)) {
		t.Fatalf("an accepted state needs the provider: %q", obstacles)
	}

	able := slices.DeleteFunc(cow.SortedKeys(s.Accounts), func(name string) bool { return !s.CanHelpRestore(name) })
	if err := CheckRestorers(s, able); err != nil {
		t.Fatalf("%v cannot restore: %v", able, err)
	}
}
