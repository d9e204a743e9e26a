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

// The own set of the slot payments depends on the cluster's policy on removing nodes.
func TestApproversLearnOfASetThatNoLongerHolds(t *testing.T) {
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
	s.Nodes = map[string]model.Node{"node1": {Name: "node1", Status: model.Connected, Protocol: model.Protocol}}
	s.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
	s.Slots = map[string]model.Slot{"payments": {Label: "payments", Policies: policies("payments", model.CryptoOfficer)}}

	notesOn := func(cmd commands.Command, hidden ...string) string {
		data, err := json.Marshal(cmd)
		if err != nil {
			t.Fatal(err)
		}
		request := model.Approval{Kind: cmd.Kind(), Data: data, Node: "node1", Asker: model.Actor{Kind: model.ByAccount, Name: "anna"}}
		return strings.Join(brokenSetNotes(s, request, access.Hidden{Labels: hidden}, time.Now()), " ")
	}

	removal := &commands.RemovePolicy{Act: "node.remove"}
	if notes := notesOn(removal); !strings.Contains(notes, "slot payments") || !strings.Contains(notes, "declare a node stolen") {
		t.Errorf("without the policy on removing nodes: %q", notes)
	}
	if notes := notesOn(removal, "payments"); !strings.Contains(notes, access.Concealed) || strings.Contains(notes, "payments") {
		t.Errorf("with an isolated slot: %q", notes)
	}
	if notes := notesOn(&commands.RemovePolicy{Act: "sync.build"}); notes != "" {
		t.Errorf("without another policy: %q", notes)
	}
}

func TestApproversLearnWhatASetChanges(t *testing.T) {
	const added = "These actions get a policy that needs one approval: "
	const signed = "Approvals of these actions must then be signed with a passkey: "
	build := model.PlainAct("sync.build") + "."
	s := &state.State{Policies: map[string]model.Policy{"node.remove": {Needs: 1, Signed: true}}}
	set := &commands.AdoptPolicySet{PolicySetChange: model.PolicySetChange{Acts: []string{"node.remove", "sync.build"}}}
	check := func(want string) {
		t.Helper()
		if got := strings.Join(adoptedSetNotes(s, set), " "); got != want {
			t.Errorf("the notes are %q, want %q", got, want)
		}
	}

	check(added + build)
	set.Signed = true
	check(added + build + " " + signed + build)
	s.Policies["sync.build"] = model.Policy{Needs: 1}
	check(signed + build)
}
