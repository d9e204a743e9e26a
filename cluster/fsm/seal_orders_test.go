package fsm

import "testing"

func extractableKey() Held {
	key := testHeld("new")
	key.Extractable = true
	return key
}

func listsInPayments(key Held) step {
	return step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{key}}}
}

func setsSealing(seal bool, keep ...string) step {
	return step{"node1", anna, &SetSync{Slot: "payments", Sync: SyncPolicy{Mode: Automatic, Seal: seal}, KeepExtractable: ListOf(keep...)}}
}

func grantsRights(s *State, rights ...string) step {
	c := s.SigningClients["app"]
	change := ChangeSigningClient{Name: c.Name, Slot: c.Slot, Uses: c.Uses, Until: c.Until, PerMinute: 1, Replaces: c.Version, Rights: rights}
	return step{"node1", anna, &change}
}

// clientAsksToSeal returns a state in which the client "app" has created the key "new" with CKA_EXTRACTABLE=false.
func clientAsksToSeal(t *testing.T, s *State, rights ...string) *State {
	t.Helper()
	create := &BeginAct{ID: "act-9", Act: keyCreate, Object: "slot/payments", Slot: "payments", Permission: MayManageKeys, Kinds: ListOf(UseOther)}
	return play(t, s, step{"node1", anna, &AddSigningClient{Client: pkcs11Client("app", rights...)}}, enrolls("app"),
		step{"node1", Actor{Kind: ByClient, Name: "app"}, create}, listsInPayments(extractableKey()),
		step{"node1", daemon1, &ReportUnmet{Act: "act-9", Slot: "payments", Key: "new", Attributes: []string{NotExtractable}}})
}

func TestSealOrdersLastUntilTheyAreWithdrawn(t *testing.T) {
	base := withOlderNode(play(t, clientsBase(t), setsSealing(false)), "node2", 7) // clients need a right only up to that protocol
	sealed := extractableKey()
	sealed.Extractable = false

	bySlot := play(t, base, setsSealing(true), listsInPayments(extractableKey()))
	asked := clientAsksToSeal(t, base, RightCreate)
	byClient := clientAsksToSeal(t, base, RightCreate, rightSeal)
	removed := play(t, byClient, step{"node1", anna, &RevokeSigningClient{Name: "app", Slot: "payments"}})

	for _, c := range []struct {
		name   string
		state  *State
		cause  string
		backup bool
	}{
		{"a new key under the setting", bySlot, SealForSlot, false},
		{"the setting is switched on later", play(t, base, listsInPayments(extractableKey()), setsSealing(true)), SealForSlot, false},
		{"it is switched off", play(t, bySlot, setsSealing(false)), "", false},
		{"it is switched off too late", play(t, bySlot, listsInPayments(sealed), setsSealing(false)), SealForSlot, true},
		{"a client lacks the right", asked, "", false},
		{"it gets the right later", play(t, asked, grantsRights(asked, rightSeal)), SealForClient, true},
		{"it has the right", byClient, SealForClient, true},
		{"it loses the right", play(t, byClient, grantsRights(byClient, RightCreate)), "", false},
		{"it loses the right too late", play(t, byClient, listsInPayments(sealed), grantsRights(byClient, RightCreate)), SealForClient, true},
		{"it is removed", removed, SealForClient, true},
		{"the setting waits for no backup", play(t, removed, setsSealing(true)), SealForClient, false},
		{"the setting comes and goes", play(t, removed, setsSealing(true), setsSealing(false)), SealForClient, true},
		{"a person keeps the key extractable", play(t, byClient, setsSealing(false, "new"), listsInPayments(extractableKey())), "", false},
		{"the cluster is restored without the client", restoreOn(t, removed, "node1", "anna"), SealForRestore, true},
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
func withOlderNode(s *State, node string, protocol int) *State {
	older := *s
	n := testNode(node)
	n.Status = Connected
	n.Protocol = protocol
	older.Nodes = with(s.Nodes, node, n)
	older.Seals = nil
	return &older
}

func TestUpgradeOrdersTheKeysThatWait(t *testing.T) {
	base := play(t, clientsBase(t), setsSealing(false))
	old := withOlderNode(base, "node2", 6)
	upgrade := step{"node2", daemon2, &SetNode{Node: testNode("node2")}}

	for cause, s := range map[string]*State{
		SealForSlot:   play(t, old, setsSealing(true), listsInPayments(extractableKey())),
		SealForClient: clientAsksToSeal(t, old, RightCreate, rightSeal),
	} {
		if order, _ := SealOrderOf(s, "payments", extractableKey()); order.Cause != cause || s.Seals != nil {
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
	s := play(t, clientAsksToSeal(t, old, RightCreate, rightSeal), step{"node1", anna, &RemoveNode{Node: "node2"}})
	if s.Seals != nil {
		t.Fatalf("the removal has stored %+v", s.Seals)
	}

	s = play(t, s, step{"node1", anna, &RevokeSigningClient{Name: "app", Slot: "payments"}})
	if order := s.Seals["new payments"]; order.Cause != SealForClient {
		t.Errorf("without its client, the order is %+v", order)
	}
}
