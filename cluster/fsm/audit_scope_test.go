package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestEntriesNameSlotsAndKeys(t *testing.T) {
	client := testClient("build")
	client.Slot = "secret"
	s := teams(t, ownPolicy(keyDestroy), step{"node1", anna, &AddSigningClient{Client: client}})

	destroy := &DestroyKey{Slot: "secret", Key: "hidden-key", Label: "ca-2026"}
	app := App{Name: "ejbca", Slots: []string{"secret", "open"}, Restart: Restart{Kind: RestartNone}}
	for _, c := range []struct {
		step
		want string // of each new entry
	}{
		{step{"node1", anna, &BeginAct{ID: "a", Act: keyCreate, Object: "slot/open", Slot: "open", Permission: MayManageKeys}}, "[open] []"},
		{step{"node1", daemon1, &RecordAct{Actor: anna, End: &EndAct{ID: "a", Result: Done, Key: "new"}}}, "[open] [new]"},
		{step{"node1", anna, &BeginAct{ID: "b", Act: certificateIssue, Object: "slot/open", Slot: "open", Permission: MayManageKeys, Signer: "secret",
			Keys: ListOf(ActKey{Fingerprint: "new"}), Scope: NewScope(nil, "hidden-key")}}, "[open secret] [new hidden-key]"},
		{step{"node1", anna, &EndAct{ID: "b", Result: Failed}}, "[open secret] [new hidden-key]"},
		{step{"node1", anna, &PutApp{App: app}}, "[secret open] []"},
		{step{"node1", anna, &RemoveApp{Name: app.Name}}, "[secret open] []"},
		{step{"node1", anna, &RevokeSigningClient{Name: "build", Slot: "secret"}}, "[secret] []"},
		{step{"node1", daemon1, &ReportSigned{Client: "build", Since: epoch, Keys: []SignedKey{{"hidden-key", "a", 1}}}}, "[secret] [hidden-key]"},
		{step{"node1", as("otto"), destroy}, "[secret] [hidden-key]"}, // denied
		{asks("r", "node1", as("ida"), destroy), "[secret] [hidden-key]"},
		{approves("ivo", "r", "node1", as("ida"), destroy), "[secret] [hidden-key]"},
		{step{"node1", as("otto"), &PutAccount{Name: "otto", Roles: []RoleGrant{{Role: CryptoOfficer, Slots: []string{"open", "invented"}}}}}, "[open] []"},
		{step{"node1", anna, &EndSessions{Name: "otto"}}, "[] []"},
	} {
		next, _ := try(t, s, c.step)
		if len(next.Audit) == len(s.Audit) {
			t.Errorf("%s has no entry", actName(c.cmd))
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
	change := changeOf("ci", func(c *ChangeSigningClient) {
		c.Keys = []string{"release"}
		c.Replaces = added.SigningClients["ci"].Version
	})

	for name, c := range map[string]struct {
		before *State
		cmd    Command
		want   []string
	}{
		"by label and fingerprint": {s, clientFor("test", "key-2"), []string{"key-1", "key-2"}},
		"changed":                  {added, change, []string{"key-2"}},
		"all keys":                 {s, clientFor(), nil},
		"with an older member":     {speaking(s, lastOf(clientEntriesOmitKeys)), clientFor("test"), nil},
	} {
		entries := play(t, c.before, step{"node1", anna, c.cmd}).Audit[len(c.before.Audit):]
		i := slices.IndexFunc(entries, func(e Entry) bool { return e.Act == c.cmd.Kind() })
		if i < 0 || !slices.Equal(entries[i].Keys.Items(), c.want) {
			t.Errorf("%s: the entries are %+v, want one with the keys %v", name, entries, c.want)
		}
	}
}

func TestHashCoversScope(t *testing.T) {
	seen := map[string]Scope{}
	for _, sc := range []Scope{{}, {Scoped: true}, {Slots: ListOf("a")}, {Scoped: true, Slots: ListOf("a")}, {Scoped: true, Keys: ListOf("a")},
		{Scoped: true, Related: "a"}, {Scoped: true, Slots: ListOf("a", "b")}, {Scoped: true, Slots: ListOf("a"), Keys: ListOf("b")}} {
		hash := Entry{Scope: sc}.Chained("")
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
	old.Protocol = lastOf(entriesLackScope)
	s.Nodes = maps.Clone(s.Nodes)
	s.Nodes["node2"] = old
	begin := &BeginAct{ID: "a", Act: keyCreate, Object: "slot/open", Slot: "open", Permission: MayManageKeys}
	next := play(t, s, step{"node1", anna, begin}, step{"node1", anna, &RemoveNode{Node: "node2", GiveUp: true}})
	if slices.ContainsFunc(next.Audit[len(s.Audit):], func(e Entry) bool { return e.Scope != Scope{} }) || next.Acts["a"].Scope != (Scope{}) {
		t.Error("an older member gets a scope")
	}

	next = play(t, next, step{"node1", anna, &EndAct{ID: "a", Result: Done}})
	if e := next.Audit[len(next.Audit)-1]; e.Scope != (Scope{Scoped: true, Slots: ListOf("open")}) {
		t.Errorf("the end of an act from before the upgrade: %+v", e.Scope)
	}
}

// These details name a hidden key without its slot, so only the scope can hide them.
func TestViewHidesEntriesByScope(t *testing.T) {
	const secret = "zyx"
	s := teams(t, isolates(true),
		step{"node1", console, &BeginAct{ID: "a", Act: certificateIssue, Object: "slot/open", Slot: "open", Permission: MayManageKeys, Signer: "secret",
			Detail: secret, Scope: Scope{Keys: ListOf(secret), Related: secret}}},
		step{"node1", daemon1, &ReportKeys{Slot: "open", Put: []Held{testHeld("open-key")}, Complete: true}},
		step{"node1", console, &BeginAct{ID: "c", Act: certificateIssue, Object: "slot/secret", Slot: "secret", Permission: MayManageKeys, Signer: "open",
			Detail: secret, Scope: Scope{Keys: ListOf(secret, "open-key"), Related: RelatedCertificate + secret}}},
		step{"node1", console, &BeginAct{ID: "b", Act: backupCreate, Object: "node/node1", Permission: MayMakeBackups}},
		step{"node1", console, &EndAct{ID: "b", Result: Failed, Detail: secret}},
		step{"node1", daemon1, &ReportSigned{Client: "revoked", Since: epoch, Keys: []SignedKey{{"temporary", secret, 1}}}},
		step{"node1", daemon1, &RecordNote{Actor: as("ida"), Act: NoteForwarded, Object: "node/node2", Result: Done, Detail: "/signing-clients/" + secret}},
		step{"node1", daemon1, &RecordNote{Actor: as("ida"), Act: NotePackageRefused, Object: "package/" + secret, Result: Refused}})

	shown := new(Views).For(s, as("otto")).Audit
	for _, e := range shown {
		if text := fmt.Sprint(e); strings.Contains(text, secret) || strings.Contains(text, "secret") {
			t.Errorf("the view has %s", text)
		}
	}

	if !slices.ContainsFunc(shown, func(e Entry) bool { return e.ActID == "a" }) {
		t.Error("the view lacks what was done in its own slot")
	}
	if !slices.ContainsFunc(shown, func(e Entry) bool { return e.Keys == ListOf("open-key") && e.Related == RelatedCertificate }) {
		t.Error("the view lacks that its own CA has signed")
	}
}

// withoutScopes returns s with the audit log that protocol 5 would have written.
func withoutScopes(s *State) *State {
	old := *s
	old.Audit = slices.Clone(s.Audit)
	for i := range old.Audit {
		old.Audit[i].Scope = Scope{}
	}
	return &old
}

func TestListKeepsAnyText(t *testing.T) {
	texts := []string{"", ",", "a", `"`, `","`, `\`, "<ä & ö>", "]", "\t"}
	for _, a := range texts {
		for _, b := range texts {
			for _, want := range [][]string{{a}, {a, b}, {a, b, a}} {
				if got := ListOf(want...).Items(); !slices.Equal(got, want) {
					t.Errorf("%q became %q", want, got)
				}
			}
		}
	}
}
