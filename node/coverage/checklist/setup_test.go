package checklist

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestDifferences repairs a restored cluster step by step. The lost nodes were a, b and c.
func TestDifferences(t *testing.T) {
	now := time.Now()
	after := &model.Restored{Time: now, Nodes: []string{"a", "b", "c"}, Slots: map[string]model.LostSlot{"ca": {Label: "ca"}}}
	seats := map[string]model.Seat{"a": {Wrapping: model.Wrapping{Domain: "d"}}, "x": {}, "y": {Waits: true}}
	node := func(by string) model.Node { return model.Node{Protocol: model.Protocol, Protector: by} }
	s := &state.State{Backup: model.Backup{After: after}, Cluster: model.Info{Generation: "new"},
		Nodes:        map[string]model.Node{"a": node(model.ByTPM), "x": node(model.ByFile), "y": node(model.ByFile)},
		Slots:        map[string]model.Slot{"ca": {Label: "ca", Seats: seats, Domain: model.Domain{ID: "d"}}},
		Keys:         map[string]map[string]model.Inventory{"ca": {"a": model.Inventory{Reported: now}.WithKeys(map[string]model.Held{"root": {}})}},
		Destinations: map[string]model.Destination{"s3": {Secret: "old"}}, Recipients: map[string]model.Recipient{"chat": {Secret: "old"}}}
	if l := Of(s, nil); len(l.Items) != 8 || len(l.Held) != 1 {
		t.Errorf("it lists what does not apply: %+v", l)
	}

	left := func(item, want string) {
		t.Helper()
		var got []string
		for _, task := range Of(s, nil).Item(item).Left {
			got = append(got, task.Name+":"+string(task.Need))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("left of %s: %q, want %q", item, got, want)
		}
	}

	after.Setup = model.LostSetup{Protectors: map[string]string{"a": model.ByPassphrase, "b": model.ByTPM},
		Destinations: map[string]model.LostOutbound{"s3": {Secret: "old"}, "nas": {Node: "a", Address: "/nas"}, "removed": {}},
		Recipients:   map[string]model.LostOutbound{"chat": {Secret: "old"}, "ops": {Node: "a"}}}

	left("slots", "ca:join-domain ca:admit-token")
	seats["x"], seats["y"] = seats["a"], seats["a"]
	left("slots", "")

	left("protection", "a:protect-node x:protect-node")
	s.Nodes["a"], s.Nodes["y"] = node(model.ByPassphrase), node(model.ByTPM)
	left("protection", "")

	left("destinations", "nas:add-destination s3:change-destination")
	s.Destinations["s3"] = model.Destination{Secret: "new"}
	s.Backup.Runs = map[string][]model.BackupRun{"x": {{Target: "renamed", Address: "/nas", Good: now}, {Target: "s3", Good: now.Add(-time.Hour)}}}
	left("destinations", "s3:test-destination")

	left("recipients", "chat:change-recipient ops:add-recipient")
	s.Recipients["chat"] = model.Recipient{Secret: "new"}
	s.Notices.Recipients = []model.NoticeRecipient{{Name: "ops"}}
	left("recipients", "")

	s.Provider.Issuer = "issuer"
	left("provider", "issuer:change-provider")
	s.Provider.Saved.Time = now.Add(time.Hour)
	left("provider", "")

	for era, want := range map[string]string{"old": "root:confirm-crl", s.Era(): ""} {
		s.CRLs = map[string]model.CRL{"root": {Slot: "ca", Key: "root", Settings: model.CRLSettings{On: true}, Generation: era, NoEarlier: true}}
		left("crls", want)
	}
}
