package node

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// TestRestoreKeepsGuards loses a node with a manual slot for CA keys, a slot of custodians, a signing client and a policy.
func TestRestoreKeepsGuards(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	apply := func(m *Member, cmd commands.Command, by callers.Caller) {
		t.Helper()
		_, err := m.Cluster.Apply(ctx, cmd, by)
		must(err)
	}

	shareCode := func(m *Member) {
		t.Helper()
		nodetest.Eventually(t, "the custodians are asked", func() bool { return len(m.Custody.Needs()) == 1 })
		come(t, m, "berta")
		come(t, m, "clara")
		sharedEverywhere(t, []*Member{m}, "vault", 1)
	}

	lost := newCluster(t, 1)
	old := lost[0]
	threePeople(t, old)
	newSlot(t, lost, "root", model.Manual)
	newSlot(t, lost, "vault", model.Generated)
	newCustodians(t, old, "berta", "clara")
	must(old.Custody.Publish(ctx, console, custody.NewCustody{Slot: "vault", Threshold: 2, Holders: []string{"berta", "clara"}}))
	shareCode(old)
	apply(old, &commands.SetSlotSettings{Slot: "root", Uses: []string{model.UseNewCA}, Accounts: model.AllAccounts}, console)
	root, err := old.Issuing.Create(ctx, console, "root", issuing.NewKey{Label: "root", Kind: model.UseCA}) // no certificate says what it is for
	must(err)
	nodetest.Eventually(t, "the purpose is known", func() bool { return old.State().KeyKind("root", root.Fingerprint) == model.UseCA })
	client, err := old.Signing.Add(ctx, console, signing.NewClient{Name: "ca", Slot: "root", AllKeys: true, Uses: []string{model.UseCA}})
	must(err)
	apply(old, &commands.SetPolicy{Act: "signing.add", Needs: 1, Role: model.SecurityOfficer}, console)

	file, code := lastBackup(t, old)
	restoreRoot := func(m *Member, foreign bool) {
		t.Helper()
		open, err := m.Restores.Open(ctx, console, bytes.NewReader(file), int64(len(file)), []byte(code), nil, "root")
		must(err)
		_, err = restoreKeys(t, m, restore.Choice{ID: open.ID, Foreign: foreign})
		must(err)
		nodetest.Eventually(t, "the key is listed", func() bool { return m.State().Keys["root"][m.Name()].List().Len() == 1 })
		if use := m.State().Keys["root"][m.Name()].List().Get(root.Fingerprint).Use; use != model.UseCA {
			t.Errorf("the restored key is for %q", use)
		}
	}

	// After a power cut the node is sealed, not lost.
	must(old.Protect(ctx, console, model.ByPassphrase, []byte(testPassphrase)))
	old.node.Close()
	sealed := open(t, old.node.cfg)
	n := open(t, testConfig(t, t.TempDir(), "node7"))
	_, err = n.Entrance().Backup().Take(bytes.NewReader(file))
	must(err)
	both := append(slices.Clone(anna), restore.Credentials{Name: "olga", Password: annasPassword})
	if err := n.Restore(ctx, console.Actor, []byte(code), both); !acts.IsRefusal(err) ||
		!strings.Contains(err.Error(), "a sealed node runs at the address of node1") {
		t.Fatalf("while a node is sealed: %v", err)
	}
	sealed.Close()

	if v, err := previewRestore(t, n, code); err != nil || v.Obstacle != "" || !slices.Equal(v.Restorers.Needed, []string{"anna", "olga"}) {
		t.Errorf("preview: %+v, %v", v, err)
	}
	if err := n.Restore(ctx, console.Actor, []byte(code), anna); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "add olga") {
		t.Fatalf("without the approver: %v", err)
	}
	if admin, err := findAdmin(ctx, n.runningModules()[0]); err != nil || admin.Serial != "" {
		t.Errorf("the refused restore has changed the HSM: %+v, %v", admin, err)
	}

	must(n.Restore(ctx, console.Actor, []byte(code), both))
	m, err := n.Member()
	must(err)
	nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
	for _, name := range m.State().StillClosed() {
		apply(m, &commands.PutAccount{Name: name, Roles: m.State().Accounts[name].Roles}, callers.Unreviewed(as("anna")))
	}

	carl := callers.Unreviewed(as("carl"))
	if err := m.Slots.Create(ctx, carl, slots.NewSlot{Label: "root", Mode: model.Generated}); !isUnconfirmed(err, "open_alone") {
		t.Errorf("in generated mode: %v", err)
	}
	if err := m.Slots.Create(ctx, carl, slots.NewSlot{Label: "root", Mode: model.Generated, OpenAlone: true}); err == nil ||
		!strings.Contains(err.Error(), "in manual mode before the restore") {
		t.Fatalf("in generated mode, confirmed: %v", err)
	}

	for _, label := range []string{"root", "vault"} {
		must(m.Slots.Create(ctx, carl, slots.NewSlot{Label: label, Mode: slots.ProposedMode(m.State().Slots[label], m.Name(), false), Code: []byte(manualCode)}))
	}

	if v, err := m.Slots.One("vault"); err != nil || !v.Waits || !v.Custodians {
		t.Errorf("before the custodians have come: %+v, %v", v, err)
	}

	shareCode(m)
	if !m.State().Slots["vault"].Takes(m.Name()) {
		t.Error("the token of the custodians does not take part")
	}
	restoreRoot(m, false)

	sign := func() error {
		_, err := m.Signing.Sign(ctx, signing.Credential{Token: client.Token},
			signing.Request{Key: "root", Mechanism: "ecdsa", Hash: "sha256", Digest: base64.StdEncoding.EncodeToString(make([]byte, 32))})
		return err
	}
	refused, _ := m.Signing.Reopen(ctx, carl, "ca").(*model.Error)
	if err := sign(); err == nil || !strings.Contains(err.Error(), "is closed") || refused == nil || refused.Code != model.NeedsApproval {
		t.Fatalf("before the client is resumed: %v, %v", err, refused)
	}
	must(approveAs(t, m, as("olga"), refused.Approval))
	must(sign())

	// A cluster that has never heard of the key takes its purpose from the backup.
	other := newCluster(t, 1)
	newSlot(t, other, "root", model.Generated)
	apply(other[0], &commands.SetSlotSettings{Slot: "root", Uses: []string{model.UseCA}, Accounts: model.AllAccounts}, console)
	restoreRoot(other[0], true)
}
