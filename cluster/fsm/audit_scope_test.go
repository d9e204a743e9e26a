package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
)

func TestEntriesNameSlotsAndKeys(t *testing.T) {
	client := testClient("build")
	client.Slot = "secret"
	s := teams(t, ownPolicy(model.ActKeyDestroy), step{"node1", anna, &commands.AddClient{Client: client}})

	destroy := &commands.DestroyKey{Slot: "secret", Key: "hidden-key", Label: "ca-2026"}
	app := model.App{Name: "ejbca", Slots: []string{"secret", "open"}, Restart: model.Restart{Kind: model.RestartNone}}
	for _, c := range []struct {
		step
		want string // of each new entry
	}{
		{step{"node1", anna, &commands.BeginAct{ID: "a", Act: commands.ActKeyCreate, Object: "slot/open", Slot: "open", Permission: model.MayManageKeys}},
			"[open] []"},
		{step{"node1", daemon1, &commands.RecordAct{Actor: anna, End: &commands.EndAct{ID: "a", Result: model.Done, Key: "new"}}}, "[open] [new]"},
		{step{"node1", anna, &commands.BeginAct{ID: "b", Act: model.ActCertificateIssue, Object: "slot/open", Slot: "open",
			Permission: model.MayManageKeys, Signer: "secret",
			Keys: model.ListOf(model.ActKey{Fingerprint: "new"}), Scope: model.NewScope(nil, "hidden-key")}}, "[open secret] [new hidden-key]"},
		{step{"node1", anna, &commands.EndAct{ID: "b", Result: model.Failed}}, "[open secret] [new hidden-key]"},
		{step{"node1", anna, &commands.PutApp{App: app}}, "[secret open] []"},
		{step{"node1", anna, &commands.RemoveApp{Name: app.Name}}, "[secret open] []"},
		{step{"node1", anna, &commands.RevokeClient{Name: "build", Slot: "secret"}}, "[secret] []"},
		{step{"node1", daemon1, &commands.ReportSigned{Client: "build", Since: epoch, Keys: []model.SignedKey{{Key: "hidden-key", Label: "a", Count: 1}}}},
			"[secret] [hidden-key]"},
		{step{"node1", as("otto"), destroy}, "[secret] [hidden-key]"}, // denied
		{asks("r", "node1", as("ida"), destroy), "[secret] [hidden-key]"},
		{approves("ivo", "r", "node1", as("ida"), destroy), "[secret] [hidden-key]"},
		{step{"node1", as("otto"), &commands.PutAccount{Name: "otto",
			Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"open", "invented"}}}}}, "[open] []"},
		{step{"node1", anna, &commands.EndSessions{Name: "otto"}}, "[] []"},
	} {
		next, _ := try(t, s, c.step)
		if len(next.Audit) == len(s.Audit) {
			t.Errorf("%s has no entry", commands.ActName(c.cmd))
		}
		for _, e := range next.Audit[len(s.Audit):] {
			if got := fmt.Sprint(e.Slots.Items(), e.Keys.Items()); got != c.want || !e.Scoped {
				t.Errorf("%s %s: %s, want %s", e.Act, e.Result, got, c.want)
			}
		}
		s = next
	}
}

func TestEntriesNameKeysOfClient(t *testing.T) {
	s := play(t, purposeBase(t, labeled("key-1", "test", "")), reportsKey("node1", labeled("key-2", "release", "")))
	added := play(t, s, step{"node1", anna, clientFor("test")})
	change := changeOf("ci", func(c *commands.ChangeClient) {
		c.Keys = []string{"release"}
		c.Replaces = added.Clients["ci"].Version
	})

	for name, c := range map[string]struct {
		before *state.State
		cmd    commands.Command
		want   []string
	}{
		"by label and fingerprint": {s, clientFor("test", "key-2"), []string{"key-1", "key-2"}},
		"changed":                  {added, change, []string{"key-2"}},
		"all keys":                 {s, clientFor(), nil},
		"with an older member":     {speaking(s, lastOf(earlier.ClientEntriesOmitKeys)), clientFor("test"), nil},
	} {
		entries := play(t, c.before, step{"node1", anna, c.cmd}).Audit[len(c.before.Audit):]
		i := slices.IndexFunc(entries, func(e model.Entry) bool { return e.Act == c.cmd.Kind() })
		if i < 0 || !slices.Equal(entries[i].Keys.Items(), c.want) {
			t.Errorf("%s: the entries are %+v, want one with the keys %v", name, entries, c.want)
		}
	}
}

func TestHashCoversScope(t *testing.T) {
	seen := map[string]model.Scope{}
	for _, sc := range []model.Scope{{}, {Scoped: true}, {Slots: model.ListOf("a")}, {Scoped: true, Slots: model.ListOf("a")},
		{Scoped: true, Keys: model.ListOf("a")},
		{Scoped: true, Related: "a"}, {Scoped: true, Slots: model.ListOf("a", "b")}, {Scoped: true, Slots: model.ListOf("a"), Keys: model.ListOf("b")}} {
		hash := model.Entry{Scope: sc}.Chained("")
		if other, twice := seen[hash]; twice {
			t.Errorf("%+v and %+v have one hash", sc, other)
		}
		seen[hash] = sc
	}
}

// An older member must compute the same hashes, even for its own removal.
func TestScopesWaitForAllMembers(t *testing.T) {
	s := teams(t)
	old := s.Nodes["node2"]
	old.Protocol = lastOf(earlier.EntriesLackScope)
	s.Nodes = maps.Clone(s.Nodes)
	s.Nodes["node2"] = old
	begin := &commands.BeginAct{ID: "a", Act: commands.ActKeyCreate, Object: "slot/open", Slot: "open", Permission: model.MayManageKeys}
	next := play(t, s, step{"node1", anna, begin}, step{"node1", anna, &commands.RemoveNode{Node: "node2", GiveUp: true}})
	if slices.ContainsFunc(next.Audit[len(s.Audit):], func(e model.Entry) bool { return e.Scope != model.Scope{} }) || next.Acts["a"].Scope != (model.Scope{}) {
		t.Error("an older member gets a scope")
	}

	next = play(t, next, step{"node1", anna, &commands.EndAct{ID: "a", Result: model.Done}})
	if e := next.Audit[len(next.Audit)-1]; e.Scope != (model.Scope{Scoped: true, Slots: model.ListOf("open")}) {
		t.Errorf("the end of an act from before the upgrade: %+v", e.Scope)
	}
}

// These details name a hidden key without its slot, so only the scope can hide them.
func TestViewHidesEntriesByScope(t *testing.T) {
	const secret = "zyx"
	s := teams(t, isolates(true),
		step{"node1", console, &commands.BeginAct{ID: "a", Act: model.ActCertificateIssue, Object: "slot/open", Slot: "open",
			Permission: model.MayManageKeys, Signer: "secret",
			Detail: secret, Scope: model.Scope{Keys: model.ListOf(secret), Related: secret}}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "open", Put: []model.Held{testHeld("open-key")}, Complete: true}},
		step{"node1", console, &commands.BeginAct{ID: "c", Act: model.ActCertificateIssue, Object: "slot/secret", Slot: "secret",
			Permission: model.MayManageKeys, Signer: "open",
			Detail: secret, Scope: model.Scope{Keys: model.ListOf(secret, "open-key"), Related: model.RelatedCertificate + secret}}},
		step{"node1", console, &commands.BeginAct{ID: "b", Act: commands.ActBackupCreate, Object: "node/node1", Permission: model.MayMakeBackups}},
		step{"node1", console, &commands.EndAct{ID: "b", Result: model.Failed, Detail: secret}},
		step{"node1", daemon1, &commands.ReportSigned{Client: "revoked", Since: epoch, Keys: []model.SignedKey{{Key: "temporary", Label: secret, Count: 1}}}},
		step{"node1", daemon1, &commands.RecordNote{Actor: as("ida"), Act: model.NoteForwarded, Object: "node/node2", Result: model.Done,
			Detail: "/signing-clients/" + secret}},
		step{"node1", daemon1, &commands.RecordNote{Actor: as("ida"), Act: model.NotePackageRefused, Object: "package/" + secret, Result: model.Refused}})

	shown := new(views.Cache).For(s, as("otto")).Audit
	for _, e := range shown {
		if text := fmt.Sprint(e); strings.Contains(text, secret) || strings.Contains(text, "secret") {
			t.Errorf("the view has %s", text)
		}
	}

	if !slices.ContainsFunc(shown, func(e model.Entry) bool { return e.ActID == "a" }) {
		t.Error("the view lacks what was done in its own slot")
	}
	if !slices.ContainsFunc(shown, func(e model.Entry) bool {
		return e.Keys == model.ListOf("open-key") && e.Related == model.RelatedCertificate
	}) {
		t.Error("the view lacks that its own CA has signed")
	}
}

// withoutScopes returns s with the audit log that protocol 5 would have written.
func withoutScopes(s *state.State) *state.State {
	old := *s
	old.Audit = slices.Clone(s.Audit)
	for i := range old.Audit {
		old.Audit[i].Scope = model.Scope{}
	}
	return &old
}

func TestListKeepsAnyText(t *testing.T) {
	texts := []string{"", ",", "a", `"`, `","`, `\`, "<ä & ö>", "]", "\t"}
	for _, a := range texts {
		for _, b := range texts {
			for _, want := range [][]string{{a}, {a, b}, {a, b, a}} {
				if got := model.ListOf(want...).Items(); !slices.Equal(got, want) {
					t.Errorf("%q became %q", want, got)
				}
			}
		}
	}
}
