package fsm

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/testenv"
)

// Whatever happens, a node that was away finds in the trail who has changed what decides over others.
func TestCopiesAreExplained(t *testing.T) {
	testenv.Extended(t)
	var states []*state.State
	s := new(state.State)
	for _, st := range append(history(), succession()...) {
		s = play(t, s, st)
		states = append(states, withAllLoggedIn(s))
	}
	for i, old := range states {
		for _, now := range states[i:] {
			if changed := UnexplainedChanges(old, now); changed != nil {
				t.Fatalf("from index %d to %d the trail does not tell of %v", old.Index, now.Index, changed)
			}
		}
	}
}

// withAllLoggedIn gives each account its signing key. Histories do that without a log entry: see signedByActor.
func withAllLoggedIn(s *state.State) *state.State {
	loggedIn := *s
	for name, a := range s.Accounts {
		if a.SigningKey == nil {
			a.SigningKey = samples.PublicKey(name)
			loggedIn.Accounts = cow.With(loggedIn.Accounts, name, a)
		}
	}
	return &loggedIn
}

// A leader that was taken over changes who decides, in a copy of the State for a node that was away.
func TestChangesInACopyAreNoticed(t *testing.T) {
	old := underPolicy(t)
	now := *play(t, old, person("newcomer"))
	now.Policies = cow.Without(now.Policies, "node.remove")
	a := now.Accounts["vera"]
	a.Hash = testHash + "x"
	now.Accounts = cow.With(now.Accounts, "vera", a)
	n := now.Nodes["node2"]
	n.Key = model.KeyHash(identityOf("made up"))
	now.Nodes = cow.With(now.Nodes, "node2", n)
	now.Cluster.Owner = identityOf("another owner").Raw
	want := []string{"policy/node.remove", "account/vera", "node/node2", "owner/" + model.CertificateHash(now.Cluster.Owner)}
	if got := UnexplainedChanges(old, &now); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}

	rewritten := *old
	rewritten.Audit = slices.Clone(old.Audit)
	rewritten.Audit[len(old.Audit)-1].Hash = "another"
	if got := UnexplainedChanges(old, &rewritten); len(got) != 1 {
		t.Errorf("a trail that was written anew: %v", got)
	}
}

// Nor does it give itself keys that way.
func TestAccessInACopyIsNoticed(t *testing.T) {
	old := rootSlot(t, model.Manual)
	client := testClient("spy")
	client.Slot = "root"
	client.Uses = []string{model.UseCA}
	for object, st := range map[string]step{
		"slot/root": {"node2", anna, &commands.PutSeat{Slot: "root", Seat: testSeat("200")}},
		"app/spy": {"node2", anna, &commands.PutApp{
			App: model.App{Name: "spy", Slots: []string{"root"}, Restart: model.Restart{Kind: model.RestartNone}, Delivery: model.Delivery{Kind: model.DeliverFile}},
		}},
		"signing-client/spy":   {"node2", anna, &commands.AddClient{Client: client}},
		"backup/recovery-code": {"node2", anna, testRecoveryCode("one", "")},
	} {
		now := *play(t, old, st)
		now.Audit = old.Audit
		if got := UnexplainedChanges(old, &now); !slices.Equal(got, []string{object}) {
			t.Errorf("%v, want %s", got, object)
		}
	}
}
