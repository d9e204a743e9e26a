package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func testRecipient(name string) model.Recipient {
	return model.Recipient{Name: name, Kind: "mail", Address: "mail.example.com:587", To: model.ListOf("pki@example.com"),
		From: "keyferry@example.com", User: "keyferry",
		TLS: "starttls", Issuers: "PEM", Severity: "warn", Approvals: true, KeyLabels: true, Secret: testInvite(2)}
}

func TestDestinationRefusals(t *testing.T) {
	set := func(name, address string, replaces *uint64) step {
		return step{"node1", anna, &commands.SetDestination{Destination: model.Destination{Name: name, Address: address}, Replaces: replaces}}
	}

	s := play(t, threeNodes(t), set("nas", "/mnt/nas", new(uint64)))
	seen := s.Destinations["nas"].Saved.Version
	s = play(t, s, set("nas", "/mnt/new", &seen))
	for i := 1; i < model.MaxOutbound; i++ {
		s = play(t, s, set(fmt.Sprint("d", i), fmt.Sprint("/mnt/", i), nil))
	}

	for reason, st := range map[string]step{
		"changed":               set("nas", "/mnt/late", &seen),
		"created":               set("nas", "/mnt/again", new(uint64)),
		"destination-twice":     set("d1", "/mnt/new", nil),
		"too-many-destinations": set("more", "/mnt/more", nil),
		"no-destination":        {"node1", anna, &commands.RemoveDestination{Name: "none"}},
		"no-recipient":          {"node1", anna, &commands.RemoveRecipient{Name: "nas"}},
	} {
		if next, err := try(t, s, st); model.AsError(err).Reason != reason || len(next.Destinations) != model.MaxOutbound {
			t.Errorf("want %s, got %v and %d destinations", reason, err, len(next.Destinations))
		}
	}

	for i := range model.MaxOutbound {
		s = play(t, s, step{"node1", anna, &commands.SetRecipient{Recipient: testRecipient(fmt.Sprint("r", i))}})
	}

	if _, err := try(t, s, step{"node1", anna, &commands.SetRecipient{Recipient: testRecipient("more")}}); model.AsError(err).Reason != "too-many-recipients" {
		t.Errorf("one recipient too many: %v", err)
	}
}

// An offline node cannot take back its reports.
func TestRemovalEndsReports(t *testing.T) {
	before := play(t, threeNodes(t), step{"node1", anna, &commands.SetDestination{Destination: model.Destination{Name: "nas", Address: "/mnt/nas"}}},
		step{"node1", anna, &commands.SetRecipient{Recipient: testRecipient("pki")}})
	s := *before
	s.Backup.Runs = map[string][]model.BackupRun{"node2": {{Target: "nas"}, {Target: "local"}}, "node3": {{Target: "nas"}}}
	s.Backup.Keys = map[string]model.BackedUp{state.BackedUpName("node2", "a"): {Node: "node2", Slot: "a",
		Files: []model.StoredBackup{{Target: "nas"}, {Target: "local"}}},
		state.BackedUpName("node3", "a"): {Node: "node3", Slot: "a", Files: []model.StoredBackup{{Target: "nas"}}}}

	s.Notices.Recipients = []model.NoticeRecipient{{Name: "pki", Nodes: []string{"node3"}}}
	for _, cmd := range []commands.Command{&commands.RemoveDestination{Name: "nas"},
		&commands.SetDestination{Destination: model.Destination{Name: "nas", Address: "/mnt/other"}}} {
		next := s
		if err := apply(cmd, &next, model.Meta{}); err != nil {
			t.Fatal(err)
		}
		if b := next.Backup; len(b.Runs) != 1 || len(b.Runs["node2"]) != 1 || len(b.Keys) != 1 || len(next.BackedUp("node2", "a")) != 1 {
			t.Errorf("after %s: %+v", cmd.Kind(), b)
		}
	}

	if err := applyRemoveRecipient(&commands.RemoveRecipient{Name: "pki"}, &s); err != nil || len(s.Notices.Recipients) > 0 ||
		len(s.Backup.Runs["node2"]) != 2 {
		t.Errorf("%v, %+v, %+v", err, s.Notices, s.Backup.Runs)
	}
}

// Nodes delete the secrets that the state does not name, so it must name those of a waiting request.
func TestSecretsOfWaitingRequest(t *testing.T) {
	cmd := &commands.SetRecipient{Recipient: testRecipient("pki")}
	s := play(t, threeNodes(t), person("bob", model.RoleGrant{Role: model.SecurityOfficer}),
		step{"node1", anna, &commands.SetPolicy{Act: model.ActRecipientSet, Needs: 1, Role: model.SecurityOfficer}}, asks("approval-1", "node1", anna, cmd))
	if got := s.OutboundSecrets(); !slices.Equal(got, []string{cmd.Recipient.Secret}) || len(s.Recipients) > 0 {
		t.Errorf("while it waits: secrets %v, recipients %v", got, s.Recipients)
	}
	if got := play(t, s, step{"node1", anna, &commands.Withdraw{ID: "approval-1"}}).OutboundSecrets(); len(got) > 0 {
		t.Errorf("after it was withdrawn: %v", got)
	}
}
