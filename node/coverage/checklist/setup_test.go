package checklist

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// TestDifferences repairs a restored cluster step by step. The lost nodes were a, b and c.
func TestDifferences(t *testing.T) {
	now := time.Now()
	after := &fsm.Restored{Time: now, Nodes: []string{"a", "b", "c"}, Slots: map[string]fsm.LostSlot{"ca": {Label: "ca"}}}
	seats := map[string]fsm.Seat{"a": {Wrapping: fsm.Wrapping{Domain: "d"}}, "x": {}, "y": {Waits: true}}
	node := func(by string) fsm.Node { return fsm.Node{Protocol: fsm.Protocol, Protector: by} }
	s := &fsm.State{Backup: fsm.Backup{After: after}, Cluster: fsm.Info{Generation: "new"},
		Nodes:        map[string]fsm.Node{"a": node(fsm.ByTPM), "x": node(fsm.ByFile), "y": node(fsm.ByFile)},
		Slots:        map[string]fsm.Slot{"ca": {Label: "ca", Seats: seats, Domain: fsm.Domain{ID: "d"}}},
		Keys:         map[string]map[string]fsm.Inventory{"ca": {"a": fsm.Inventory{Reported: now}.WithKeys(map[string]fsm.Held{"root": {}})}},
		Destinations: map[string]fsm.Destination{"s3": {Secret: "old"}}, Recipients: map[string]fsm.Recipient{"chat": {Secret: "old"}}}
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

	after.Setup = fsm.LostSetup{Protectors: map[string]string{"a": fsm.ByPassphrase, "b": fsm.ByTPM},
		Destinations: map[string]fsm.LostOutbound{"s3": {Secret: "old"}, "nas": {Node: "a", Address: "/nas"}, "removed": {}},
		Recipients:   map[string]fsm.LostOutbound{"chat": {Secret: "old"}, "ops": {Node: "a"}}}

	left("slots", "ca:join-domain ca:admit-token")
	seats["x"], seats["y"] = seats["a"], seats["a"]
	left("slots", "")

	left("protection", "a:protect-node x:protect-node")
	s.Nodes["a"], s.Nodes["y"] = node(fsm.ByPassphrase), node(fsm.ByTPM)
	left("protection", "")

	left("destinations", "nas:add-destination s3:change-destination")
	s.Destinations["s3"] = fsm.Destination{Secret: "new"}
	s.Backup.Runs = map[string][]fsm.BackupRun{"x": {{Target: "renamed", Address: "/nas", Good: now}, {Target: "s3", Good: now.Add(-time.Hour)}}}
	left("destinations", "s3:test-destination")

	left("recipients", "chat:change-recipient ops:add-recipient")
	s.Recipients["chat"] = fsm.Recipient{Secret: "new"}
	s.Notices.Recipients = []fsm.NoticeRecipient{{Name: "ops"}}
	left("recipients", "")

	for era, want := range map[string]string{"old": "root:confirm-crl", s.Era(): ""} {
		s.CRLs = map[string]fsm.CRL{"root": {Slot: "ca", Key: "root", Settings: fsm.CRLSettings{On: true}, Generation: era}}
		left("crls", want)
	}
}
