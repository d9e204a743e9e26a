package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// TestChangedMeanwhile lets somebody replace what anna has changed since they looked: they are told who did it,
// and nothing is undone.
func TestChangedMeanwhile(t *testing.T) {
	app := func(name string) model.App {
		return model.App{Name: name, Restart: model.Restart{Kind: model.RestartNone}}
	}
	before := ruled(t)
	auditor := []model.RoleGrant{{Role: model.Auditor}}
	for name, c := range map[string]struct {
		meanwhile commands.Command
		mine      func(saw *uint64) commands.Command
		saw       uint64 // before the change
		says      string // reasonOf the refusal
	}{
		"account": {&commands.PutAccount{Name: "zoe", FullName: "Zoe"}, func(saw *uint64) commands.Command {
			return &commands.PutAccount{Name: "zoe", Roles: auditor[:0], Disabled: true, Replaces: saw}
		},
			before.Accounts["zoe"].Version, "changed account zoe anna"},
		"removed account": {&commands.RemoveAccount{Name: "zoe"}, func(saw *uint64) commands.Command { return &commands.PutAccount{Name: "zoe", Replaces: saw} },
			before.Accounts["zoe"].Version, "removed account zoe anna"},
		"application": {&commands.PutApp{App: app("ejbca")}, func(saw *uint64) commands.Command {
			return &commands.PutApp{App: model.App{Name: "ejbca", Nodes: []string{"node1"}, Restart: model.Restart{Kind: model.RestartNone}}, Replaces: saw}
		}, before.Apps["ejbca"].Version, "changed application ejbca anna"},
		"new application": {&commands.PutApp{App: app("nginx")}, func(saw *uint64) commands.Command { return &commands.PutApp{App: app("nginx"), Replaces: saw} },
			0, "created application nginx anna"},
		"policy": {&commands.SetPolicy{Act: "node.remove", Needs: 1, Role: model.Auditor}, func(saw *uint64) commands.Command {
			return &commands.SetPolicy{Act: "node.remove", Needs: 2, Role: model.Auditor, Replaces: saw}
		},
			0, "created policy node.remove anna"},
		"policy to remove": {&commands.SetPolicy{Act: "node.remove", Needs: 1, Role: model.Auditor}, func(saw *uint64) commands.Command {
			return &commands.RemovePolicy{Act: "node.remove", Replaces: saw}
		},
			7, "changed policy node.remove anna"},
	} {
		s := play(t, before, step{"node1", anna, c.meanwhile})
		after, err := try(t, s, step{"node1", console, c.mine(&c.saw)})
		wantCode(t, err, model.Changed)
		if reasonOf(err) != c.says {
			t.Errorf("%s: %v", name, err)
		}
		if last := after.Audit[len(after.Audit)-1]; last.Result != model.Refused || last.Alert != "" {
			t.Errorf("%s: the trail has %+v", name, last)
		}
	}
}

// TestReplacesWhatItSaw does so where nothing else has changed, and where its author did not look.
func TestReplacesWhatItSaw(t *testing.T) {
	s := ruled(t)
	version := func() *uint64 { v := s.Accounts["zoe"].Version; return &v }
	s = play(t, s, step{"node1", sofie, &commands.PutAccount{Name: "zoe", FullName: "Zoe", Replaces: version()}})
	s = play(t, s, step{"node1", anna, &commands.EndSessions{Name: "zoe"}}) // no change of what the form shows
	s = play(t, s, step{"node1", sofie, &commands.PutAccount{Name: "zoe", FullName: "Zoë", Replaces: version()}},
		step{"node1", anna, &commands.PutAccount{Name: "zoe", FullName: "Z."}})
	if a := s.Accounts["zoe"]; a.FullName != "Z." || a.Version != s.Index {
		t.Errorf("the account is %+v at %d", a, s.Index)
	}
	s = play(t, s, step{"node1", anna, &commands.PutApp{App: model.App{Name: "ejbca", Version: 3, Restart: model.Restart{Kind: model.RestartNone}}}})
	if v := s.Apps["ejbca"].Version; v != s.Index {
		t.Errorf("an application's version is %d, at %d", v, s.Index)
	}
	wantCode(t, (&commands.PutAccount{Name: "zoe", New: true, Hash: testHash, Replaces: new(uint64)}).Validate(), model.Invalid)
}

// TestApprovedTooLate: what was approved is not done where somebody else has changed the account since it was
// asked for, and what is out of date already is not even asked for.
func TestApprovedTooLate(t *testing.T) {
	s := ruled(t, step{"node1", console, &commands.SetPolicy{Act: "app.put", Needs: 1, Role: model.Auditor}})
	old := s.Apps["ejbca"].Version
	change := &commands.PutApp{App: model.App{Name: "ejbca", Restart: model.Restart{Kind: model.RestartNone}}, Replaces: &old}
	other := &commands.PutApp{App: model.App{Name: "ejbca", After: []string{"database"}, Restart: model.Restart{Kind: model.RestartNone}}, Replaces: &old}
	s = play(t, s, asks("1", "node1", anna, change), asks("2", "node1", anna, other))
	s = play(t, s, approves("vera", "2", "node1", anna, other))
	s = play(t, s, approves("vera", "1", "node1", anna, change))
	if a := s.Approvals["1"]; a.State != model.ApprovalFailed || a.Reason != "changed" {
		t.Errorf("the request: %+v", a)
	}
	if len(s.Apps["ejbca"].After) != 1 {
		t.Errorf("the application: %+v", s.Apps["ejbca"])
	}
	_, err := try(t, s, asks("3", "node1", anna, change))
	wantCode(t, err, model.Changed)
}
