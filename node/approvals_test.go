package node

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
)

// newPerson makes an account that can act at once.
func newPerson(t testing.TB, m *Member, name string, roles ...string) model.Actor {
	t.Helper()
	cmd := &commands.PutAccount{Name: name, Hash: nodetest.PasswordHash, New: true}
	for _, role := range roles {
		cmd.Roles = append(cmd.Roles, model.RoleGrant{Role: role})
	}
	if _, err := m.Cluster.Apply(t.Context(), cmd, console); err != nil {
		t.Fatal(err)
	}
	return model.Actor{Kind: model.ByAccount, Name: name}
}

// approveAs approves a request as somebody whom newPerson has made, or who has the password of anna.
func approveAs(t testing.TB, m *Member, approver model.Actor, id string) error {
	if m.State().Accounts[approver.Name].Hash == nodetest.PasswordHash {
		return nodetest.Approve(t.Context(), m.Cluster, m.Name(), approver, id)
	}

	key, err := m.Accounts.OpenKey(t.Context(), approver, annasPassword)
	if err != nil {
		return err
	}
	return m.Approvals.Approve(t.Context(), callers.Unreviewed(approver), key, id, m.State().Approvals[id].Hash)
}

// TestApprovedPackage: a package under a policy is made once others have approved exactly its keys for
// exactly its receivers, once, and again only with another approval.
func TestApprovedPackage(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	first := members[0]
	newSlot(t, members, "demo", model.Generated)
	newKey(t, first, "demo", ecKey("one"))
	waitFor(t, first, "one", "node2", coverage.Missing)
	anna := callers.Unreviewed(newPerson(t, first, "anna", model.CryptoOfficer))
	vera, otto := newPerson(t, first, "vera", model.SecurityOfficer), newPerson(t, first, "otto", model.SecurityOfficer)
	newPerson(t, first, "sofie", model.SecurityOfficer) // who could ask for a change of the policy
	if err := first.Approvals.SetPolicy(t.Context(), console, "sync.build", 2, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}
	ask := func() string {
		t.Helper()
		job, err := first.Sync.Build(t.Context(), anna, "demo", nil)
		e, ok := errors.AsType[*model.Error](err)
		if job != nil || !ok || e.Code != model.NeedsApproval || e.Approval == "" {
			t.Fatalf("a job %v, error %v", job, err)
		}
		return e.Approval
	}
	approve := func(id string, people ...model.Actor) {
		t.Helper()
		for _, p := range people {
			if err := approveAs(t, first, p, id); err != nil {
				t.Fatal(err)
			}
		}
	}
	id := ask()
	if again := ask(); again != id {
		t.Errorf("the same again asks for %s, not %s", again, id)
	}
	approve(id, vera)
	if again := ask(); again != id {
		t.Errorf("after one approval it asks for %s", again)
	}
	if err := approveAs(t, first, anna.Actor, id); !errors.Is(err, model.Denied) {
		t.Errorf("the requester approves: %v", err)
	}
	approve(id, otto)
	if v, err := first.Approvals.Get(anna.Actor, id); err != nil || !v.Ready() || !v.Mine || v.MayDecide {
		t.Errorf("approved: %+v, %v", v, err)
	}
	newKey(t, first, "demo", ecKey("two")) // what would travel now is not what was approved
	waitFor(t, first, "two", "node2", coverage.Missing)
	other := ask()
	if other == id {
		t.Fatal("an approval of one key is used for two")
	}
	approve(other, vera, otto)
	job, err := first.Sync.Build(t.Context(), anna, "demo", nil)
	if done, err := finish(t, first, job, err); err != nil || done.Result == "" {
		t.Fatalf("the approved package: %+v, %v", done, err)
	}
	if n := atOnce(t, first, anna, func(id string) { approve(id, vera, otto) }); n != 1 {
		t.Errorf("one approval let %d acts begin", n)
	}
	if third := ask(); third == other || third == id {
		t.Error("an approval was used twice")
	}
	byHand(t, first, anna)
}

// atOnce begins the same approved act several times at the same moment, and counts those that ran.
func atOnce(t *testing.T, m *Member, caller callers.Caller, approve func(string)) int {
	t.Helper()
	one := acts.Act{Caller: caller, Permission: model.MaySynchronize, Name: "sync.build", Object: "slot/demo", Detail: "at once"}
	e, ok := errors.AsType[*model.Error](m.host.Acts.Do(t.Context(), one, func() error { return nil }))
	if !ok || e.Approval == "" {
		t.Fatalf("it needs no approval: %v", e)
	}
	approve(e.Approval)
	var ran atomic.Int32
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			err := m.host.Acts.Do(t.Context(), one, func() error { ran.Add(1); return nil })
			if err != nil && !errors.Is(err, model.NeedsApproval) && !errors.Is(err, model.Conflict) {
				t.Error(err)
			}
		})
	}
	group.Wait()
	return int(ran.Load())
}

// byHand: the act itself is refused, whoever asks the member for it, and nobody can ask without the right.
func byHand(t *testing.T, m *Member, caller callers.Caller) {
	t.Helper()
	if err := m.host.Acts.Do(t.Context(), acts.Act{Caller: caller, Permission: model.MaySynchronize, Name: "sync.build", Object: "slot/demo",
		Detail: "by hand"}, func() error {
		t.Error("it was done")
		return nil
	}); !errors.Is(err, model.NeedsApproval) {
		t.Errorf("%v", err)
	}
	if _, err := m.Sync.Build(t.Context(), callers.Unreviewed(newPerson(t, m, "dora", model.Auditor)), "demo", nil); !errors.Is(err, model.Denied) {
		t.Errorf("an auditor asks for a package: %v", err)
	}
}

// Nobody is asked to approve a policy that the cluster would then refuse.
func TestImpossiblePolicyIsNotRequested(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	for _, name := range []string{"vera", "otto", "sofie"} {
		newPerson(t, m, name, model.SecurityOfficer)
	}
	if err := m.Approvals.SetPolicy(t.Context(), console, "policy.set", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}

	for _, policy := range []commands.SetPolicy{
		{Act: "key.destroy", Needs: 2, Role: model.SecurityOfficer, Signed: true},
		{Act: "key.destroy", Needs: 5, Role: model.SecurityOfficer},
	} {
		err := m.Approvals.PutPolicy(t.Context(), console, &policy)
		if !errors.Is(err, model.Conflict) || len(m.State().Approvals) > 0 {
			t.Errorf("%+v: %v, with %d requests", policy, err, len(m.State().Approvals))
		}
	}

	err := m.Approvals.SetPolicy(t.Context(), console, "key.destroy", 2, model.SecurityOfficer, nil)
	if !errors.Is(err, model.NeedsApproval) {
		t.Errorf("a possible policy: %v", err)
	}
}
