package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/internal/cow"
)

func TestIncludes(t *testing.T) {
	s := &state.State{Audit: []model.Entry{{Seq: 10, Hash: "a"}, {Seq: 11, Hash: "b"}}, Forced: []model.Forced{{Generation: "second"}, {Generation: "third"}}}
	s.Cluster.Generation = "third"
	for _, c := range []struct {
		name, generation string
		seq              uint64
		hash             string
		want             bool
	}{
		{"an entry of the log", "second", 10, "a", true},
		{"another entry with that number", "third", 11, "c", false},
		{"a later entry", "third", 12, "c", false},
		{"an entry that has left the log", "second", 9, "c", true},
		{"one of a generation that the cluster never had", "trial", 9, "c", false},
	} {
		if got := s.Includes(c.generation, c.seq, c.hash); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}

func TestExpectKeys(t *testing.T) {
	s := play(t, new(state.State), history()...)
	s.Backup.After = &model.Restored{Time: epoch, Backup: "backup-1", Nodes: []string{"node1"},
		Slots: map[string]model.LostSlot{"payments": {Label: "payments", Keys: map[string]model.LostKey{"lost-1": {Label: "root", Use: model.UseCA}}}}}
	report := func(slot string, asOf uint64, fp string, k model.LostKey) model.LostKey {
		t.Helper()
		before := s
		hash := s.Hash()
		s = play(t, s, step{"node1", model.Actor{Kind: model.ByNode, Name: "node1"},
			&commands.ExpectKeys{Slot: slot, AsOf: asOf, Keys: []model.ExpectedKey{{Fingerprint: fp, Key: k}}}})
		if before.Hash() != hash {
			t.Error("the state before has changed")
		}
		return s.Backup.After.Slots[slot].Keys[fp]
	}

	if k := report("payments", 0, "lost-1", model.LostKey{Label: "other", GivenUp: true}); k.Label != "root" || k.Offered || k.GivenUp {
		t.Errorf("another history has changed a key to %+v", k)
	}
	if k := report("payments", 0, "lost-2", model.LostKey{Label: "tls"}); !k.Offered {
		t.Errorf("the key of another history is %+v", k)
	}
	if k := report("payments", 50, "lost-1", model.LostKey{Label: "root-2"}); k.Label != "root-2" || k.Use != model.UseCA {
		t.Errorf("the renamed key is %+v, want its new label and its purpose", k)
	}
	if k := report("payments", 60, "lost-1", model.LostKey{GivenUp: true}); !k.GivenUp || !s.KeyRestored("payments", "lost-1") {
		t.Errorf("the checklist still waits for the destroyed key %+v", k)
	}
	if k := report("payments", 55, "lost-1", model.LostKey{Label: "root-2"}); !k.GivenUp {
		t.Errorf("an earlier backup has brought back %+v", k)
	}
	if k := report("newer", 60, "lost-3", model.LostKey{Label: "web"}); k.Offered || !s.Backup.After.Slots["newer"].Later {
		t.Errorf("the key of a later slot is %+v", k)
	}
}

func TestKeyThatALaterBackupHasGivenUpNeedsADecision(t *testing.T) {
	s := play(t, new(state.State), history()...)
	s.Keys = map[string]map[string]model.Inventory{"payments": {"node1": model.Inventory{Reported: epoch}.WithKeys(map[string]model.Held{"lost-1": {Fingerprint: "lost-1"}})}}
	s.Backup.After = &model.Restored{Time: epoch, Backup: "backup-1", Nodes: []string{"node1"},
		Slots: map[string]model.LostSlot{"payments": {Label: "payments", Keys: map[string]model.LostKey{"lost-1": {GivenUp: true}, "lost-2": {GivenUp: true}}}}}
	if !s.KeyRevived("payments", "lost-1") || s.KeyRevived("payments", "lost-2") {
		t.Fatal("only the key on the token is back")
	}

	s = play(t, s, step{"node1", anna, &commands.DismissItem{Item: model.ItemKeys, Slot: "payments", Keys: []string{"lost-1"}, Reason: "needed after all"}})
	if s.KeyRevived("payments", "lost-1") {
		t.Error("the dismissal has decided nothing")
	}
}

func TestSlotOfAnotherHistoryKeepsItsProtections(t *testing.T) {
	s := play(t, new(state.State), history()...)
	s.Backup.After = &model.Restored{Time: epoch, Backup: "backup-1", Nodes: []string{"node1"}}
	report := &commands.ExpectKeys{Slot: "vault", Isolated: true,
		Keys: []model.ExpectedKey{{Fingerprint: "lost-1", Key: model.LostKey{Label: "root", Guard: model.Shared}}}}
	s = play(t, s, step{"node1", model.Actor{Kind: model.ByNode, Name: "node1"}, report})

	s.Accounts = cow.With(s.Accounts, "outsider", model.Account{Name: "outsider", Roles: []model.RoleGrant{{Role: model.CryptoOfficer}}})
	outsider := model.Actor{Kind: model.ByAccount, Name: "outsider"}
	if _, shown := new(views.Cache).For(s, outsider).Backup.After.Slots["vault"]; shown || s.Sees(outsider, "vault") {
		t.Error("an account without a role for the isolated slot sees it")
	}

	s.Slots = cow.With(s.Slots, "vault", model.Slot{Label: "vault", Seats: map[string]model.Seat{"node1": {Node: "node1", Mode: model.Generated}}})
	if !s.WeakensKey("vault", "node1", "lost-1") {
		t.Error("the custodians' key goes to a generated token without a decision")
	}
}
