package approvals

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/fsm"
)

// The slot payments has its own set and a key in escrow. Only the cluster's set covers the slot vault, which has the master escrow key.
func TestApproversLearnOfAnUncoveredEscrowSlot(t *testing.T) {
	set, err := fsm.PolicySetNamed(fsm.TwoPerson)
	if err != nil {
		t.Fatal(err)
	}

	policies := func(label, role string) map[string]fsm.Policy {
		all := map[string]fsm.Policy{}
		for _, act := range set.Acts(label) {
			all[act] = fsm.Policy{Act: act, Needs: 1, Role: role, Slot: label}
		}
		return all
	}

	s := &fsm.State{Policies: policies("", fsm.SecurityOfficer)}
	s.Cluster.ID = "cluster-1"
	s.Nodes = map[string]fsm.Node{"node1": {Name: "node1", Status: fsm.Connected, Protocol: 7}}
	s.Accounts = map[string]fsm.Account{"anna": {Name: "anna", Roles: []fsm.RoleGrant{{Role: fsm.SecurityOfficer}}}}
	s.Slots = map[string]fsm.Slot{"payments": {Label: "payments", Policies: policies("payments", fsm.CryptoOfficer)}, "vault": {Label: "vault"}}
	s.Escrow.Masters = map[string]fsm.MasterKey{"master": {Slot: "vault"}}
	s.Escrow.Keys = map[string]fsm.Escrowed{"key": {Slot: "payments", Master: "master"}}

	notesOn := func(cmd fsm.Command, hidden ...string) string {
		data, err := json.Marshal(cmd)
		if err != nil {
			t.Fatal(err)
		}
		request := fsm.Approval{Kind: cmd.Kind(), Data: data, Node: "node1", Asker: fsm.Actor{Kind: fsm.ByAccount, Name: "anna"}}
		return strings.Join(brokenSetNotes(s, request, access.Hidden{Labels: hidden}, time.Now()), " ")
	}

	for _, cmd := range []fsm.Command{set.Leave(s, ""), &fsm.RemovePolicy{Act: "sync.build"}} {
		if notes := notesOn(cmd); !strings.Contains(notes, "slot payments") || !strings.Contains(notes, "master escrow key") {
			t.Errorf("%s: %q", cmd.Kind(), notes)
		}
	}

	notes := notesOn(set.Leave(s, ""), "payments", "vault")
	if !strings.Contains(notes, access.Concealed) || strings.Contains(notes, "payments") || strings.Contains(notes, "vault") {
		t.Errorf("with isolated slots: %q", notes)
	}

	s.Slots["vault"] = fsm.Slot{Label: "vault", Policies: policies("vault", fsm.CryptoOfficer)}
	if notes := notesOn(set.Leave(s, "")); notes != "" {
		t.Errorf("although vault has its own set: %q", notes)
	}
}
