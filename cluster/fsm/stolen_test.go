package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestStolen: one command takes a stolen node's membership, trust, keys and packages, and remembers what it held.
func TestStolen(t *testing.T) {
	steps := theft()
	last := slices.IndexFunc(steps, func(st step) bool { _, ok := st.cmd.(*commands.RemoveNode); return ok })
	before := play(t, new(state.State), append(history(), steps[:last]...)...)
	before = play(t, before, step{"node4", daemonOf("node4"), &commands.RecordNote{Actor: anna, Act: model.NoteLogin, Object: "account/anna", Result: model.Done}})
	s := play(t, before, steps[last])
	key := testNode("node4").Key
	r, ok := s.Stolen[key]
	if !ok || r.Node != "node4" || r.By != "account/anna" || r.Open() != 2 || !slices.Contains(r.Barred, key) || !slices.Contains(r.Serials, "400") {
		t.Fatalf("remembered is %+v", r)
	}
	if _, member := s.Nodes["node4"]; member || len(s.TrustedBy("node4")) > 0 || s.Trusts("node1", "node4") {
		t.Error("membership or trust is left")
	}
	if _, seated := s.Slots["payments"].Seats["node4"]; seated {
		t.Error("its receiver keys are left")
	}
	if p := s.Packages["pkg-4"]; !slices.Equal(p.Receivers, []string{"node2"}) {
		t.Errorf("the package is for %v", p.Receivers)
	}
	for hash, i := range s.Invites {
		if i.Used == "" {
			t.Errorf("the invitation %s is left", hash)
		}
	}
	if !slices.ContainsFunc(s.Audit, func(e model.Entry) bool { return e.Act == commands.ActStolen && strings.Contains(e.Detail, "2 keys") }) {
		t.Error("the trail has no word of it")
	}
	wantCode(t, s.Admits("node4", identityOf("node4")), model.NotFound)
}

// TestStolenStaysOut: no new invitation lets the key or the token in again, in whatever name; another machine with
// the same name is let in and inherits nothing.
func TestStolenStaysOut(t *testing.T) {
	s := play(t, new(state.State), append(history(), theft()...)...)
	s = play(t, s, step{"node1", anna, &commands.AddInvite{Hash: testInvite(6), Seconds: 3600}})
	other := func(name string) model.Node {
		n := testNode(name)
		return n
	}
	same := other("node4")
	renamed := same
	renamed.Name = "node6"
	token := other("node6")
	token.Serial = "400"
	for name, n := range map[string]model.Node{"same": same, "renamed": renamed, "its token": token} {
		_, err := try(t, s, step{"node1", daemon1, &commands.AdmitNode{Invite: testInvite(6), Node: n}})
		wantCode(t, err, model.Denied)
		if !strings.Contains(err.Error(), "stolen") {
			t.Errorf("%s: %v", name, err)
		}
	}
	fresh := other("node6")
	fresh.Name = "node4"
	s = play(t, s, step{"node1", daemon1, &commands.AdmitNode{Invite: testInvite(6), Node: fresh}})
	if s.Keys["payments"]["node4"].List().Len() > 0 || s.Stolen[same.Key].Open() != 1 {
		t.Errorf("the new node4 has %v", s.Keys["payments"]["node4"])
	}
	e, _ := s.Edge("node1", "node4")
	if !e.Since.After(s.Stolen[same.Key].Time) {
		t.Error("the new node4 inherits trust")
	}
	_, err := try(t, s, step{"node4", anna, &commands.RemoveNode{Node: "node4", Stolen: true}})
	wantCode(t, err, model.Conflict)
}

// TestSettleStolen marks keys as dealt with, one or all, and says by whom.
func TestSettleStolen(t *testing.T) {
	s := play(t, new(state.State), append(history(), theft()...)...)
	record := testNode("node4").Key
	if k := s.Stolen[record].Keys["key-4 payments"]; k.By != "account/anna" || k.Dealt.IsZero() {
		t.Errorf("dealt with: %+v", k)
	}
	for _, bad := range []*commands.SettleStolen{{Record: record, Key: "key-9 payments"}, {Record: testInvite(1)}} {
		_, err := try(t, s, step{"node1", anna, bad})
		wantCode(t, err, model.NotFound)
	}
	wantCode(t, (&commands.SettleStolen{Record: "x"}).Validate(), model.Invalid)
	s = play(t, s, step{"node1", console, &commands.SettleStolen{Record: record}})
	if r := s.Stolen[record]; r.Open() != 0 || r.Keys["key-4 payments"].By != "account/anna" || r.Keys["key-1 payments"].By != console.String() {
		t.Errorf("dealt with: %+v", r)
	}
}

func daemonOf(node string) model.Actor { return model.Actor{Kind: model.ByNode, Name: node} }
