package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func extractableKey() model.Held {
	key := testHeld("new")
	key.Extractable = true
	return key
}

func listsInPayments(key model.Held) step {
	return step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{key}}}
}

func setsSealing(seal bool, keep ...string) step {
	return step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Seal: seal},
		KeepExtractable: model.ListOf(keep...)}}
}

func grantsRights(s *state.State, rights ...string) step {
	c := s.Clients["app"]
	change := commands.ChangeClient{Name: c.Name, Slot: c.Slot, Uses: c.Uses, Until: c.Until, PerMinute: 1, Replaces: c.Version, Rights: rights}
	return step{"node1", anna, &change}
}

// clientAsksToSeal returns a state in which the client "app" has created the key "new" with CKA_EXTRACTABLE=false.
func clientAsksToSeal(t *testing.T, s *state.State, rights ...string) *state.State {
	t.Helper()
	create := &commands.BeginAct{ID: "act-9", Act: commands.ActKeyCreate, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys,
		Kinds: model.ListOf(model.UseOther)}
	return play(t, s, step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", rights...)}}, enrolls("app"),
		step{"node1", model.Actor{Kind: model.ByClient, Name: "app"}, create}, listsInPayments(extractableKey()),
		step{"node1", daemon1, &commands.ReportUnmet{Act: "act-9", Slot: "payments", Key: "new", Attributes: []string{model.NotExtractable}}})
}

func TestSealOrdersLastUntilTheyAreWithdrawn(t *testing.T) {
	base := withOlderNode(play(t, clientsBase(t), setsSealing(false)), "node2", 7) // clients need a right only up to that protocol
	sealed := extractableKey()
	sealed.Extractable = false

	bySlot := play(t, base, setsSealing(true), listsInPayments(extractableKey()))
	asked := clientAsksToSeal(t, base, model.RightCreate)
	byClient := clientAsksToSeal(t, base, model.RightCreate, model.RightSeal)
	removed := play(t, byClient, step{"node1", anna, &commands.RevokeClient{Name: "app", Slot: "payments"}})

	for _, c := range []struct {
		name   string
		state  *state.State
		cause  string
		backup bool
	}{
		{"a new key under the setting", bySlot, model.SealForSlot, false},
		{"the setting is switched on later", play(t, base, listsInPayments(extractableKey()), setsSealing(true)), model.SealForSlot, false},
		{"it is switched off", play(t, bySlot, setsSealing(false)), "", false},
		{"it is switched off too late", play(t, bySlot, listsInPayments(sealed), setsSealing(false)), model.SealForSlot, true},
		{"a client lacks the right", asked, "", false},
		{"it gets the right later", play(t, asked, grantsRights(asked, model.RightSeal)), model.SealForClient, true},
		{"it has the right", byClient, model.SealForClient, true},
		{"it loses the right", play(t, byClient, grantsRights(byClient, model.RightCreate)), "", false},
		{"it loses the right too late", play(t, byClient, listsInPayments(sealed), grantsRights(byClient, model.RightCreate)), model.SealForClient, true},
		{"it is removed", removed, model.SealForClient, true},
		{"the setting waits for no backup", play(t, removed, setsSealing(true)), model.SealForClient, false},
		{"the setting comes and goes", play(t, removed, setsSealing(true), setsSealing(false)), model.SealForClient, true},
		{"a person keeps the key extractable", play(t, byClient, setsSealing(false, "new"), listsInPayments(extractableKey())), "", false},
		{"the cluster is restored without the client", restoreOn(t, removed, "node1", "anna"), model.SealForRestore, true},
	} {
		if order := c.state.Seals["new payments"]; order.Cause != c.cause || order.Backup != c.backup {
			t.Errorf("%s: got %+v, want the cause %q and the condition of a backup: %t", c.name, order, c.cause, c.backup)
		}
	}

	if by := bySlot.Seals["new payments"].By; by != anna.String() {
		t.Errorf("the order of the setting is by %q", by)
	}
}

// withOlderNode adds a node of an earlier protocol to a state without orders.
func withOlderNode(s *state.State, node string, protocol int) *state.State {
	older := *s
	n := testNode(node)
	n.Status = model.Connected
	n.Protocol = protocol
	older.Nodes = cow.With(s.Nodes, node, n)
	older.Seals = nil
	return &older
}

func TestUpgradeOrdersTheKeysThatWait(t *testing.T) {
	base := play(t, clientsBase(t), setsSealing(false))
	old := withOlderNode(base, "node2", 6)
	upgrade := step{"node2", daemon2, &commands.SetNode{Node: testNode("node2")}}

	for cause, s := range map[string]*state.State{
		model.SealForSlot:   play(t, old, setsSealing(true), listsInPayments(extractableKey())),
		model.SealForClient: clientAsksToSeal(t, old, model.RightCreate, model.RightSeal),
	} {
		if order, _ := state.SealOrderOf(s, "payments", extractableKey()); order.Cause != cause || s.Seals != nil {
			t.Errorf("during the upgrade, the order is %+v, and these are stored: %+v", order, s.Seals)
		}
		if order := play(t, s, upgrade).Seals["new payments"]; order.Cause != cause || order.Time.IsZero() {
			t.Errorf("after the upgrade, the order is %+v, want the cause %q", order, cause)
		}
	}
}

// The last older node applies its own removal, so that stores nothing. The order must still outlast its client.
func TestOrdersAfterTheLastOlderNodeIsRemoved(t *testing.T) {
	old := withOlderNode(play(t, clientsBase(t), setsSealing(false)), "node2", 6)
	s := play(t, clientAsksToSeal(t, old, model.RightCreate, model.RightSeal), step{"node1", anna, &commands.RemoveNode{Node: "node2"}})
	if s.Seals != nil {
		t.Fatalf("the removal has stored %+v", s.Seals)
	}

	s = play(t, s, step{"node1", anna, &commands.RevokeClient{Name: "app", Slot: "payments"}})
	if order := s.Seals["new payments"]; order.Cause != model.SealForClient {
		t.Errorf("without its client, the order is %+v", order)
	}
}
