package approvals

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// The slot payments has its own set and a key in escrow. Only the cluster's set covers the slot vault, which has the master escrow key.
func TestApproversLearnOfAnUncoveredEscrowSlot(t *testing.T) {
	set, err := model.PolicySetNamed(model.TwoPerson)
	if err != nil {
		t.Fatal(err)
	}

	policies := func(label, role string) map[string]model.Policy {
		all := map[string]model.Policy{}
		for _, act := range set.Acts(label) {
			all[act] = model.Policy{Act: act, Needs: 1, Role: role, Slot: label}
		}
		return all
	}

	s := &state.State{Policies: policies("", model.SecurityOfficer)}
	s.Cluster.ID = "cluster-1"
	s.Nodes = map[string]model.Node{"node1": {Name: "node1", Status: model.Connected, Protocol: 7}}
	s.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
	s.Slots = map[string]model.Slot{"payments": {Label: "payments", Policies: policies("payments", model.CryptoOfficer)}, "vault": {Label: "vault"}}
	s.Escrow.Masters = map[string]model.MasterKey{"master": {Slot: "vault"}}
	s.Escrow.Keys = map[string]model.Escrowed{"key": {Slot: "payments", Master: "master"}}

	notesOn := func(cmd commands.Command, hidden ...string) string {
		data, err := json.Marshal(cmd)
		if err != nil {
			t.Fatal(err)
		}
		request := model.Approval{Kind: cmd.Kind(), Data: data, Node: "node1", Asker: model.Actor{Kind: model.ByAccount, Name: "anna"}}
		return strings.Join(brokenSetNotes(s, request, access.Hidden{Labels: hidden}, time.Now()), " ")
	}

	for _, cmd := range []commands.Command{state.LeaveSet(set, s, ""), &commands.RemovePolicy{Act: "sync.build"}} {
		if notes := notesOn(cmd); !strings.Contains(notes, "slot payments") || !strings.Contains(notes, "master escrow key") {
			t.Errorf("%s: %q", cmd.Kind(), notes)
		}
	}

	notes := notesOn(state.LeaveSet(set, s, ""), "payments", "vault")
	if !strings.Contains(notes, access.Concealed) || strings.Contains(notes, "payments") || strings.Contains(notes, "vault") {
		t.Errorf("with isolated slots: %q", notes)
	}

	s.Slots["vault"] = model.Slot{Label: "vault", Policies: policies("vault", model.CryptoOfficer)}
	if notes := notesOn(state.LeaveSet(set, s, "")); notes != "" {
		t.Errorf("although vault has its own set: %q", notes)
	}
}
