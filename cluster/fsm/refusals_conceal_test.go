package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
)

// withHiddenObjects returns teams in which "secret" is isolated. Both slots have a client, an application and keys in escrow.
func withHiddenObjects(t *testing.T) *state.State {
	t.Helper()
	s := *teams(t, isolates(true))
	s.Clients = map[string]model.Client{"zyxclient": {Name: "zyxclient", Slot: "secret"}, "build": {Name: "build", Slot: "open"}}
	s.Apps = map[string]model.App{"zyxapp": {Name: "zyxapp", Slots: []string{"secret"}}, "shop": {Name: "shop", Slots: []string{"open"}}}
	s.Escrow.Masters = map[string]model.MasterKey{"master": {Slot: "open", Label: "master"}}
	s.Escrow.Keys = map[string]model.Escrowed{
		"1": {Slot: "secret", Label: "zyx, merger", Master: "master"},
		"2": {Slot: "secret", Label: "root", Master: "master"},
		"3": {Slot: "open", Label: "root", Master: "master"},
	}
	return &s
}

func TestRefusalsConcealByType(t *testing.T) {
	s := withHiddenObjects(t)
	for _, c := range []struct {
		refusal *model.Error
		want    string
	}{
		{model.Refuse("escrow-needs-it", 3, "master", "root, root, zyx, merger"), `"master": root, and 2 keys not shown to you.`},
		{model.Refuse("escrow-needs-it", 1, "master", "zyx, mer..."), `"master": 1 key not shown to you.`},
		{model.Refuse("escrow-guarded", "zyx, merger"), `the key "(isolated)" is`},
		{model.Refuse("slot-name-taken", "Payments", "secret"), `for slot "(isolated)"`},
		{model.Refuse("origin-of-others", "carl", "secret"), `from slot "(isolated)", and "carl"`},
		{model.Refuse("origin-guards", "open, secret, secr...", "open"), `from slot open, (isolated), (isolated), whose`},
		{model.Refuse("loss-of-keys", 3, "open/root, secret/zyx, merger"), "open/root, (isolated), (isolated)"},
		{model.Refuse("loss-of-shares", 2, "open, secret", 1, 0), "the slots open, (isolated), so"},
		{model.Refuse("signing-credential", "zyxclient"), `the client "(isolated)"`},
		{model.Refuse("app-starts-after", "zyxapp", "shop"), `application "(isolated)" starts after "shop"`},
		{model.Refuse("api-token-role", "carl", "crypto-officer of open, secret"), "crypto-officer of open, (isolated),"},
	} {
		got := model.AsError(views.ConcealRefusal(s, c.refusal, as("carl")))
		if all := fmt.Sprintf("%#v", *got); !strings.Contains(got.Message, c.want) || strings.Contains(all, "zyx") || strings.Contains(all, `"secret`) {
			t.Errorf("%s becomes %s", c.refusal.Reason, all)
		}
		if got.Code != c.refusal.Code || got.Reason != c.refusal.Reason {
			t.Errorf("%s becomes another refusal: %+v", c.refusal.Reason, got)
		}
		if got := views.ConcealRefusal(s, c.refusal, as("ida")); got != error(c.refusal) {
			t.Errorf("the slot's own officer reads %q", got)
		}
	}

	for _, visible := range []*model.Error{model.Refuse("no-account", "secret"), model.Refuse("purpose-fixed", "secret"),
		model.Refuse("signing-credential", "build"),
		model.Refuse("escrow-needs-it", 1, "master", "root"), model.Refuse("loss-of-keys", 1, "open/secret"),
		model.Errorf(model.Invalid, "the secret is too short")} {
		if got := views.ConcealRefusal(s, visible, as("carl")); got != error(visible) {
			t.Errorf("%q names nothing hidden, and becomes %q", visible, got)
		}
	}
}

func TestDeclaredTypesHaveValues(t *testing.T) {
	for reason, types := range views.DeclaredTypes {
		values := []string{"<1>", "<2>", "<3>", "<4>", "<5>"}
		for position := range types {
			if said := model.FillSentence(model.Refusals[reason].Text, values); !strings.Contains(said, values[position-1]) {
				t.Errorf("%s has no value %d: %q", reason, position, said)
			}
		}
	}
}

// The audit log and a failed request have the whole refusal. Views show it only to those who see all that it names.
func TestRecordedRefusalsAreConcealed(t *testing.T) {
	s := withHiddenObjects(t)
	s, err := try(t, s, step{"node1", anna, &commands.RemoveMaster{Key: "master"}})
	if err == nil || !strings.Contains(s.Audit[len(s.Audit)-1].Values, "zyx") {
		t.Fatalf("%v is recorded as %+v", err, s.Audit[len(s.Audit)-1])
	}

	m := model.Meta{Time: epoch, Node: "node1", Actor: anna}
	failApproval(s, model.Approval{ID: "a"}, m, model.AsError(err), model.Entry{Act: "key.destroy", Object: "slot/open"})
	trail.Record(s, m, s.RefusalEntry(model.Entry{Act: "key.destroy", Object: "slot/open"}, model.AsError(err)))
	for _, state := range []*state.State{s, withoutScopes(s)} {
		view := new(views.Cache).For(state, as("carl"))
		if text := fmt.Sprint(view.Audit, view.Approvals, views.ResultFor(state, s.Approvals["a"], as("carl"))); strings.Contains(text, "zyx") {
			t.Errorf("another team reads %s", text)
		}
		if last := view.Audit[len(view.Audit)-1]; last.Seq != s.Audit[len(s.Audit)-1].Seq {
			t.Errorf("the view lacks that something was refused in its own slot: %+v", last)
		}
	}

	if result := views.ResultFor(s, s.Approvals["a"], as("ida")); !strings.Contains(result, "zyx") {
		t.Errorf("the slot's own officer reads %q", result)
	}

	trail.Record(s, m, s.RefusalEntry(model.Entry{Act: "key.purpose", Object: "slot/open"}, model.Refuse("purpose-fixed", "secret")))
	if !slices.Contains(new(views.Cache).For(s, as("carl")).Audit, s.Audit[len(s.Audit)-1]) {
		t.Error("a visible key is hidden because it has the label of an isolated slot")
	}
}
