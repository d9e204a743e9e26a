package fsm

import (
	"slices"
	"testing"
)

func labeled(fp, label, use string) Held {
	h := testHeld(fp)
	h.Label = label
	h.ID = ""
	h.Use = use
	h.Certificates = 0
	h.Certs = ""
	return h
}

// guardedClients has the keys test, release and root, and a policy on signing clients.
func guardedClients(t *testing.T) *State {
	return play(t, purposeBase(t, labeled("key-1", "test", "")), reportsKey("node1", labeled("key-2", "release", "")),
		reportsKey("node1", labeled("key-3", "root", UseCA)), step{"node1", anna, &SetPolicy{Act: signingAdd, Needs: 1, Role: Auditor}})
}

func clientFor(keys ...string) *AddSigningClient {
	c := testClient("ci")
	c.Keys = keys
	c.Uses = []string{UseOther}
	return &AddSigningClient{Client: c}
}

func keyAct(act string, key ActKey, change func(*BeginAct)) step {
	begin := &BeginAct{ID: "act", Act: act, Object: "slot/payments", Slot: "payments", Permission: MayManageKeys, Keys: ListOf(key)}
	change(begin)
	return step{"node1", anna, begin}
}

func TestApprovalCoversKeysOfClient(t *testing.T) {
	renames := keyAct(keyRename, ActKey{Fingerprint: "key-2", Label: "release"}, func(c *BeginAct) { c.Renamed.Label = "test" })
	loosens := keyAct(certificateImport, ActKey{Fingerprint: "key-3", Label: "root"}, func(c *BeginAct) { c.Kinds = ListOf(UseOther) })
	for name, c := range map[string]struct {
		add       *AddSigningClient
		keys      []string
		meanwhile step
		outdated  bool
	}{
		"another key gets the label":      {clientFor("test"), []string{"key-1"}, reportsKey("node1", labeled("key-2", "test", "")), true},
		"another key is being renamed":    {clientFor("test"), []string{"key-1"}, renames, true},
		"a new key gets the label":        {clientFor("test"), []string{"key-1"}, reportsKey("node2", labeled("key-4", "test", "")), true},
		"an unrelated key is created":     {clientFor("test"), []string{"key-1"}, reportsKey("node1", labeled("key-4", "web", "")), false},
		"by fingerprint, and renamed":     {clientFor("key-1"), []string{"key-1"}, reportsKey("node1", labeled("key-1", "old", "")), false},
		"all keys, and one is created":    {clientFor(), []string{"key-1", "key-2"}, reportsKey("node1", labeled("key-4", "web", "")), false},
		"all keys, and a CA key loosened": {clientFor(), []string{"key-1", "key-2"}, loosens, true},
	} {
		s := play(t, guardedClients(t), asks("request", "node1", anna, c.add))
		if changes := s.AccessChanges(s.Approvals["request"]); len(changes) != 1 || !slices.Equal(changes[0].Keys, c.keys) {
			t.Errorf("%s: the request shows %+v, want the keys %v", name, changes, c.keys)
		}
		s = play(t, s, c.meanwhile, approves("vera", "request", "node1", anna, c.add))
		if kept := s.Approvals["request"].ClientKeys.Items(); len(c.add.Client.Keys) > 0 && !slices.Equal(kept, c.keys) {
			t.Errorf("%s: afterwards, the request names the keys %v", name, kept)
		}
		if _, added := s.SigningClients["ci"]; added == c.outdated {
			t.Errorf("%s: the request is %s: %s", name, s.Approvals["request"].State, s.Approvals["request"].Result)
		}
	}
}

// A backup can have a key under a name that a client has got since.
func TestRestoreUnderEarlierName(t *testing.T) {
	add := clientFor("test")
	s := play(t, guardedClients(t), asks("request", "node1", anna, add), approves("vera", "request", "node1", anna, add),
		step{"node1", daemon1, &ReportKeys{Slot: "payments", Remove: []string{"key-2"}}})
	wantReason(t, "a second request with the name", s, step{"node1", anna, add}, "signing-name")
	for label, want := range map[string]string{"release": "", "test": "needs-approval"} {
		restore := keyAct(backupRestore, ActKey{Fingerprint: "key-2", Label: label}, func(c *BeginAct) { c.Permission = MaySynchronize })
		wantReason(t, "as "+label, s, restore, want)
	}
}

func TestRestoreUnderSharedLabel(t *testing.T) {
	add := clientFor("release")
	successor := Held{Fingerprint: "key-9", Class: PrivateKey, Type: "EC P-256", Label: "release", ID: "09"}
	s := play(t, guardedClients(t), step{"node1", daemon1, &ReportKeys{Slot: "payments", Remove: []string{"key-2"}, Put: []Held{successor}}},
		asks("request", "node1", anna, add), approves("vera", "request", "node1", anna, add))
	restore := keyAct(backupRestore, ActKey{Fingerprint: "key-2", Label: "release"}, func(c *BeginAct) { c.Permission = MaySynchronize })
	wantReason(t, "beside the key that the client was approved for", s, restore, "needs-approval")
}

// clientsAll sets the fields about clients and their keys that history leaves empty.
func clientsAll(s *State) {
	c := s.SigningClients["app"]
	c.NewKeys = UseOther
	c.SuspendedBy = ForcedRecovery
	c.OpenUntil = epoch
	c.Switched = ClientSwitch{Index: 7, Time: epoch, By: "account/anna", Reason: "a release"}
	c.Code.By = "account/anna"
	s.SigningClients = with(s.SigningClients, "app", c)
	s.Acts = with(s.Acts, "rename", Act{ID: "rename", Started: epoch, Changes: KeyChange{"key-1", KeyNames{"web", "01"}, UseOther}})
	a := s.Approvals["approval-1"]
	a.ClientKeys = ListOf("key-1")
	s.Approvals = with(s.Approvals, a.ID, a)
	inv := s.Keys["payments"]["node1"]
	inv.Orders = with(inv.Orders, testInvite(9), CertificateOrder{Client: "app", Node: "node1", Adds: true})
	s.Keys = with(s.Keys, "payments", with(s.Keys["payments"], "node1", inv))
}
