package node

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A rehearsal runs beside the real cluster, with the same destination, syslog server and recipient in its configuration.
func TestRehearsal(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	live := newCluster(t, 1)[0]
	newSlot(t, []*Member{live}, "ca", model.Generated)
	newKey(t, live, "ca", ecKey("root"))
	fixed := ecKey("fixed")
	fixed.Extractable = false
	newKey(t, live, "ca", fixed)
	app := model.App{Name: "ejbca", Slots: []string{"ca"}, Restart: model.Restart{Kind: model.RestartCommand, Target: "ejbca"}}
	checkRehearsalError(t, errors.Join(live.Keys.Look(ctx, "ca"), live.Apps.Put(ctx, console, app, nil)), "")
	file, code := saved(t, live)

	nas := t.TempDir()
	spare := func(name string) Config {
		cfg := testConfig(t, t.TempDir(), name)
		cfg.Backups = []backups.DestinationConfig{{Name: "nas", Directory: nas}}
		cfg.Syslog.Address = freeAddress(t)
		return cfg
	}

	sharing := spare("sharing")
	sharing.Modules = append(sharing.Modules, live.node.cfg.Modules[0])
	sharing.Modules[1].Name = "network"
	onRealHSM := open(t, sharing)
	need(onRealHSM.Entrance().Backup().Take(bytes.NewReader(file)))(t)
	checkRehearsalError(t, onRealHSM.Rehearse(ctx, console.Actor, []byte(code), anna), "must not use an HSM of the real cluster")

	first := beginRehearsal(t, open(t, spare("node1")), file, code)
	result := need(first.RehearsalResult(console.Actor))(t)
	if k := result.Keys; len(k) != 2 || result.Missing != 1 || !strings.Contains(k[0].Problem, "not extractable") || !k[1].Restored {
		t.Errorf("the result: %+v", result)
	}
	if erase := strings.Join(result.Erasure.Commands, "\n"); strings.Count(erase, "--delete-token") != 2 {
		t.Errorf("the erasure: %s", erase)
	}
	for _, item := range need(first.Restores.Checklist())(t).Items {
		if item.Name == model.ItemBackup || item.Name == model.ItemOwner || item.Name == model.ItemClients {
			t.Errorf("the checklist has the item %s", item.Name)
		}
	}

	first = reopen(t, first)
	nodetest.Eventually(t, "a leader", func() bool { return first.Cluster.Status().Quorum })
	invitation := need(first.Invite(ctx, console, "", time.Hour))(t)
	_, err := onRealHSM.JoinInvited(ctx, invitation, nil)
	checkRehearsalError(t, err, "must not use an HSM of the real cluster")

	second := open(t, spare("node2"))
	_, err = second.Join(ctx, invitation.Address, invitation.Fingerprint, invitation.Code)
	checkRehearsalError(t, err, "only a rehearsal")
	toReal := need(live.Invite(ctx, console, "", time.Hour))(t)
	toReal.Rehearsal = true
	_, err = second.JoinInvited(ctx, toReal, nil)
	checkRehearsalError(t, err, "is a real one")
	joined := need(second.JoinInvited(ctx, invitation, nil))(t)
	checkRehearsalError(t, joined.connected(ctx), "")

	for _, m := range []*Member{first, joined} {
		checkHasNoEffect(t, m)
	}
	if files := need(os.ReadDir(nas))(t); len(files) > 0 {
		t.Errorf("the real destination has %v", files)
	}
}

// beginRehearsal leads a new node through the flow, until it has all that it can get.
func beginRehearsal(t *testing.T, n *Node, file []byte, code string) *Member {
	t.Helper()
	ctx := t.Context()
	flow := n.RestoreFlow()
	need(flow.Add(console.Actor, "", bytes.NewReader(file)))(t)
	checkRehearsalError(t, flow.Unlock(console.Actor, []byte(code)), "")
	if obstacle := need(flow.View(ctx, console.Actor))(t).Plan.Cluster.Obstacle; !strings.Contains(obstacle, "--rehearsal") {
		t.Errorf("a real restore beside the cluster: %q", obstacle)
	}

	checkRehearsalError(t, flow.ChooseRehearsal(true), "")
	if plan := need(flow.View(ctx, console.Actor))(t).Plan.Cluster; plan.Obstacle != "" || !plan.Rehearsal {
		t.Fatalf("the plan: %+v", plan)
	}
	checkRehearsalError(t, n.Restore(ctx, console.Actor, []byte(code), anna), "the plan is for a rehearsal")
	checkRehearsalError(t, n.Rehearse(ctx, console.Actor, []byte(code), anna), "")

	m := need(n.Member())(t)
	nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
	checkRehearsalError(t, flow.Continue(console.Actor, restoreflow.Answers{}), "")
	nodetest.Eventually(t, "only the key that no backup has is missing", func() bool { return need(m.RehearsalResult(console.Actor))(t).Missing == 1 })
	return m
}

// checkHasNoEffect tries each way out of a node of a rehearsal, after a reload of its configuration.
func checkHasNoEffect(t *testing.T, m *Member) {
	t.Helper()
	ctx := t.Context()
	reporter := notify.NewReporter(m.Name(), withoutNotices{}, notify.Default, m.log)
	m.node.SetReporter(reporter)
	reporter.SetRecipients([]notify.Recipient{{Name: "team", Send: func(context.Context, []notify.Message) error { return nil }}})
	m.node.Reconfigure(m.node.cfg)
	checkRehearsalError(t, reporter.Send(ctx, notify.Batch{Recipient: "team"}), "has no recipient")
	if address := m.Syslog.Status().Address; address != "" {
		t.Errorf("%s sends to the syslog server %s", m.Name(), address)
	}

	const noPart = "only what is part of a restore"
	_, err := m.Backups.Run(ctx, console)
	checkRehearsalError(t, err, noPart)
	_, _, err = m.Backups.Download(ctx, console)
	checkRehearsalError(t, err, noPart)
	_, err = m.RecoverySheet(ctx, console.Actor, backups.Coverage{})
	checkRehearsalError(t, err, "has no recovery sheet")
	if unsaved := m.Backups.Unsaved("ca"); len(unsaved.Keys) > 0 {
		t.Errorf("%s would wait for a backup before it closes the slot: %s", m.Name(), unsaved)
	}

	if apps := m.Apps.Using("ca"); len(apps) > 0 {
		t.Errorf("%s would restart %v", m.Name(), apps)
	}
	_, err = m.Apps.Restart(ctx, console, "ejbca")
	checkRehearsalError(t, err, noPart)

	_, err = m.Signing.Sign(ctx, signing.Credential{Token: "secret"}, signing.Request{})
	checkRehearsalError(t, err, "serves no client")
	_, err = m.Signing.Identify(p11client.Caller{})
	checkRehearsalError(t, err, "serves no client")
	checkRehearsalError(t, m.host.Apply(ctx, &commands.CloseExport{Slot: "ca"}, console), noPart)

	if len(m.Slots.Here()) > 0 {
		nodetest.Eventually(t, "the slot is active", func() bool { return m.Slots.IsOpen("ca") })
		_, err = m.Issuing.Create(ctx, console, "ca", issuing.NewKey{Label: "key", Uncertified: true})
		checkRehearsalError(t, err, noPart)
	}
}

// withoutNotices is the host of a reporter that does not run.
type withoutNotices struct{ notify.Host }

func (withoutNotices) Kept() (model.Notices, error) { return model.Notices{}, nil }

// checkRehearsalError expects an error with a text, or none if that is empty.
func checkRehearsalError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		t.Fatalf("got the error %v, want %q", err, want)
	}
}
