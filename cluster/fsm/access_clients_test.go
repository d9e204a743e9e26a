package fsm

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func labeled(fp, label, use string) model.Held {
	h := testHeld(fp)
	h.Label = label
	h.ID = ""
	h.Use = use
	h.Certificates = 0
	h.Certs = ""
	return h
}

// guardedClients has the keys test, release and root, and a policy on signing clients.
func guardedClients(t *testing.T) *state.State {
	return play(t, purposeBase(t, labeled("key-1", "test", "")), reportsKey("node1", labeled("key-2", "release", "")),
		reportsKey("node1", labeled("key-3", "root", model.UseCA)), step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
}

func clientFor(keys ...string) *commands.AddClient {
	c := testClient("ci")
	c.Keys = keys
	c.Uses = []string{model.UseOther}
	return &commands.AddClient{Client: c}
}

func keyAct(act string, key model.ActKey, change func(*commands.BeginAct)) step {
	begin := &commands.BeginAct{ID: "act", Act: act, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys, Keys: model.ListOf(key)}
	change(begin)
	return step{"node1", anna, begin}
}

func TestApprovalCoversKeysOfClient(t *testing.T) {
	renames := keyAct(commands.ActKeyRename, model.ActKey{Fingerprint: "key-2", Label: "release"}, func(c *commands.BeginAct) { c.Renamed.Label = "test" })
	loosens := keyAct(commands.ActCertificateImport, model.ActKey{Fingerprint: "key-3", Label: "root"}, func(c *commands.BeginAct) {
		c.Kinds = model.ListOf(model.UseOther)
	})
	for name, c := range map[string]struct {
		add       *commands.AddClient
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
		if changes := AccessChanges(s, s.Approvals["request"]); len(changes) != 1 || !slices.Equal(changes[0].Keys, c.keys) {
			t.Errorf("%s: the request shows %+v, want the keys %v", name, changes, c.keys)
		}
		s = play(t, s, c.meanwhile, approves("vera", "request", "node1", anna, c.add))
		if kept := s.Approvals["request"].ClientKeys.Items(); len(c.add.Client.Keys) > 0 && !slices.Equal(kept, c.keys) {
			t.Errorf("%s: afterwards, the request names the keys %v", name, kept)
		}
		if _, added := s.Clients["ci"]; added == c.outdated {
			t.Errorf("%s: the request is %s: %s", name, s.Approvals["request"].State, s.Approvals["request"].Result)
		}
	}
}

// A backup can have a key under a name that a client has got since.
func TestRestoreUnderEarlierName(t *testing.T) {
	add := clientFor("test")
	s := play(t, guardedClients(t), asks("request", "node1", anna, add), approves("vera", "request", "node1", anna, add),
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-2"}}})
	wantReason(t, "a second request with the name", s, step{"node1", anna, add}, "signing-name")
	for label, want := range map[string]string{"release": "", "test": "needs-approval"} {
		restore := keyAct(model.ActBackupRestore, model.ActKey{Fingerprint: "key-2", Label: label}, func(c *commands.BeginAct) {
			c.Permission = model.MaySynchronize
		})
		wantReason(t, "as "+label, s, restore, want)
	}
}

func TestRestoreUnderSharedLabel(t *testing.T) {
	add := clientFor("release")
	successor := model.Held{Fingerprint: "key-9", Class: model.PrivateKey, Type: "EC P-256", Label: "release", ID: "09"}
	s := play(t, guardedClients(t), step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-2"}, Put: []model.Held{successor}}},
		asks("request", "node1", anna, add), approves("vera", "request", "node1", anna, add))
	restore := keyAct(model.ActBackupRestore, model.ActKey{Fingerprint: "key-2", Label: "release"}, func(c *commands.BeginAct) {
		c.Permission = model.MaySynchronize
	})
	wantReason(t, "beside the key that the client was approved for", s, restore, "needs-approval")
}

// clientsAll sets the fields about clients and their keys that history leaves empty.
func clientsAll(s *state.State) {
	c := s.Clients["app"]
	c.NewKeys = model.UseOther
	c.ClosedByEvent = model.ForcedRecovery
	c.OpenUntil = epoch
	c.Switched = model.ClientSwitch{Index: 7, Time: epoch, By: "account/anna", Reason: "a release"}
	c.Code.By = "account/anna"
	s.Clients = cow.With(s.Clients, "app", c)
	s.Acts = cow.With(s.Acts, "rename", model.Act{ID: "rename", Started: epoch,
		Changes: model.KeyChange{Key: "key-1", Names: model.KeyNames{Label: "web", ID: "01"}, Use: model.UseOther}})
	a := s.Approvals["approval-1"]
	a.ClientKeys = model.ListOf("key-1")
	s.Approvals = cow.With(s.Approvals, a.ID, a)
	inv := s.Keys["payments"]["node1"]
	inv.Orders = cow.With(inv.Orders, testInvite(9), model.CertificateOrder{Client: "app", Node: "node1", Adds: true})
	s.Keys = cow.With(s.Keys, "payments", cow.With(s.Keys["payments"], "node1", inv))
}
