package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A new identity key is admitted beside the last one until the node has changed over. No key comes back.
func TestReplaceIdentityKey(t *testing.T) {
	s := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	first, second, third := identityOf("node2"), identityOf("second"), identityOf("third")
	replace := func(name string) step {
		return step{"node2", anna, &commands.ReplaceIdentity{Identity: identityOf(name).Raw, Key: model.KeyHash(identityOf(name))}}
	}
	retire := func(name string) step {
		return step{"node2", daemon2, &commands.RetireIdentity{Key: model.KeyHash(identityOf(name))}}
	}
	s = play(t, s, replace("second"))
	for _, pic := range []string{"node2", "second"} {
		if err := s.Admits("node2", identityOf(pic)); err != nil {
			t.Errorf("while node2 changes over: %v", err)
		}
	}
	n := testNode("node2")
	n.Key, n.Identity, n.Changing, n.Version = model.KeyHash(second), second.Raw, false, "9"
	s = play(t, s, step{"node2", daemon2, &commands.SetNode{Node: n}}) // what a node says of itself ends nothing
	for says, st := range map[string]step{
		"identity-changing node2":   replace("third"),
		"identity-unused node2":     retire("node2"),
		"identity-of-another node2": {"node1", anna, &commands.ReplaceIdentity{Identity: first.Raw, Key: model.KeyHash(first)}},
	} {
		if _, err := try(t, s, st); err == nil || !strings.HasPrefix(reasonOf(err), says) {
			t.Errorf("%q: %v", says, err)
		}
	}
	s = play(t, s, retire("second"), retire("second"))
	wantCode(t, s.Admits("node2", first), model.Denied)
	if _, err := try(t, s, replace("node2")); err == nil || !strings.HasPrefix(reasonOf(err), "identity-before") {
		t.Errorf("got %v", err)
	}
	if err := s.Admits("node2", second); err != nil {
		t.Error(err)
	}
	s = play(t, s, replace("third"), retire("third"))
	past := s.Nodes["node2"].Past
	if len(past) != 2 || past[0].Key != model.KeyHash(first) || past[1].Key != model.KeyHash(second) || !slices.Equal(past[1].Identity, second.Raw) ||
		past[0].Until.IsZero() || s.Admits("node2", third) != nil {
		t.Errorf("past %+v", past)
	}
	if e := s.Audit[len(s.Audit)-1]; e.Act != "node.retire" || e.Object != "node/node2" {
		t.Errorf("audit entry %+v", e)
	}
}

// What waits for approval and rests on the owner before is withdrawn when the owner changes.
func TestReplaceOwnerWithdraws(t *testing.T) {
	s := underPolicy(t)
	for _, act := range []string{"owner.replace", "node.identity", "invite.add"} {
		s.Policies = cow.With(s.Policies, act, model.Policy{Act: act, Needs: 1, Role: model.Auditor})
	}
	owner, other := &commands.ReplaceOwner{Owner: identityOf("owner-2").Raw}, &commands.ReplaceOwner{Owner: identityOf("owner-3").Raw}
	s = play(t, s, asks("o1", "node1", anna, owner), asks("o2", "node2", anna, other),
		asks("i", "node1", anna, &commands.AddInvite{Hash: testInvite(8), Seconds: 60}),
		asks("n", "node2", anna, &commands.ReplaceIdentity{Identity: identityOf("new").Raw, Key: model.KeyHash(identityOf("new"))}),
		approves("vera", "o1", "node1", anna, owner))
	for _, name := range []string{"node1", "node2", "node3"} {
		s = play(t, s, step{name, model.Actor{Kind: model.ByNode, Name: name},
			&commands.CertifyUnder{Owner: model.CertificateHash(owner.Owner), Identity: identityOf(name).Raw, Key: model.KeyHash(identityOf(name))}})
	}
	for id, want := range map[string]model.ApprovalState{"o1": model.ApprovalUsed, "o2": model.ApprovalWithdrawn, "n": model.ApprovalWithdrawn,
		"i": model.ApprovalWaiting} {
		if got := s.Approvals[id].State; got != want {
			t.Errorf("%s is %s, want %s: %s", id, got, want, s.Approvals[id].Result)
		}
	}
}

// An owner is replaced when the last node that is left has a certificate of the next one; until then nobody comes in.
func TestReplaceOwner(t *testing.T) {
	s := play(t, new(state.State), history()...)
	old, next := s.Cluster.Owner, identityOf("owner-2").Raw
	s = play(t, s, step{"node2", anna, &commands.ReplaceOwner{Owner: next}})
	under := func(node, owner, name string) step {
		return step{node, model.Actor{Kind: model.ByNode, Name: node},
			&commands.CertifyUnder{Owner: model.CertificateHash(identityOf(owner).Raw), Identity: identityOf(name).Raw, Key: model.KeyHash(identityOf(name))}}
	}
	for says, st := range map[string]step{
		"owner-awaited node1, node2, node3": {"node1", anna, &commands.ReplaceOwner{Owner: next}},
		"owner-changing":                    {"node1", daemon1, &commands.AdmitNode{Invite: testInvite(4), Node: testNode("node4")}},
		"identities-wait":                   {"node1", anna, &commands.ReplaceIdentity{Identity: identityOf("new").Raw, Key: model.KeyHash(identityOf("new"))}},
		"certificate-of-another-node node1": under("node1", "owner-2", "node2"),
		"owner-other":                       under("node1", "owner-3", "node1"),
	} {
		if _, err := try(t, s, st); err == nil || !strings.HasPrefix(reasonOf(err), says) {
			t.Errorf("%q: %v", says, err)
		}
	}
	s = play(t, s, under("node1", "owner-2", "node1"), under("node2", "owner-2", "node2"))
	if !slices.Equal(s.Cluster.Owner, old) || !slices.Equal(s.Awaited(), []string{"node3"}) {
		t.Fatalf("awaited %v", s.Awaited())
	}
	again := play(t, s, step{"node1", anna, &commands.ReplaceOwner{Owner: identityOf("owner-3").Raw}}) // the key of the next one is lost
	if !slices.Equal(again.Cluster.Owner, old) || len(again.Awaited()) != 3 {
		t.Errorf("begun again: awaited %v", again.Awaited())
	}
	if _, err := try(t, again, under("node3", "owner-2", "node3")); err == nil {
		t.Error("an owner that was given up certifies")
	}
	for name, last := range map[string]step{"certified": under("node3", "owner-2", "node3"),
		"removed": {"node1", anna, &commands.RemoveNode{Node: "node3", GiveUp: true}}} {
		end := unruled(t, s, last)
		if !slices.Equal(end.Cluster.Owner, next) || end.Cluster.Next != nil || len(end.Cluster.Former) != 1 || !slices.Equal(end.Cluster.Former[0], old) ||
			end.Nodes["node1"].Renewed != nil || !slices.Equal(end.Nodes["node1"].Identity, identityOf("node1").Raw) {
			t.Errorf("%s: %+v", name, end.Cluster)
		}
		if !slices.ContainsFunc(end.Audit, func(e model.Entry) bool { return e.Act == commands.ActOwnerReplaced }) {
			t.Errorf("%s: the trail does not tell", name)
		}
		for says, owner := range map[string][]byte{"owner-same": next, "owner-before": old} {
			if _, err := try(t, end, step{"node1", anna, &commands.ReplaceOwner{Owner: owner}}); err == nil || !strings.HasPrefix(reasonOf(err), says) {
				t.Errorf("%s: %q: %v", name, says, err)
			}
		}
	}
}
