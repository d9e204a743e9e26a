package fsm

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// travelling is a package that node makes by itself.
func travelling(id, key string, receivers ...string) *commands.RecordPackage {
	p := testPackage(id, receivers...)
	p.Keys, p.Auto = []string{key}, true
	return &commands.RecordPackage{Package: p}
}

// travelState is a cluster whose keys travel by themselves: node1 and node3 hold key-1, node2 holds none.
func travelState(t *testing.T) *state.State {
	steps := append(append(founding(), admission("node2", 2)...), admission("node3", 3)...)
	for i, node := range []string{"node1", "node2", "node3"} {
		steps = append(steps, step{node, anna, &commands.PutSeat{Slot: "payments", Seat: testSeat(strings.Repeat("1", i+1)), Sync: model.Automatic}})
	}
	held := func(keys ...string) *commands.ReportKeys {
		c := &commands.ReportKeys{Slot: "payments", Complete: true}
		for _, k := range keys {
			c.Put = append(c.Put, testHeld(k))
		}
		return c
	}
	return play(t, new(state.State), append(steps, step{"node1", daemon1, held("key-1")}, step{"node2", daemon2, held()},
		step{"node3", model.Actor{Kind: model.ByNode, Name: "node3"}, held("key-1")})...)
}

var daemon3 = model.Actor{Kind: model.ByNode, Name: "node3"}

// One package is on the way for a key and a node, whoever makes it; the next may come once the first has ended.
func TestOneSenderAtATime(t *testing.T) {
	s := travelState(t)
	if p := s.Slots["payments"].Sync; p.Mode != model.Automatic || p.By != "account/anna" {
		t.Fatalf("the policy of a new slot is %+v", p)
	}
	s = play(t, s, step{"node1", daemon1, travelling("a", "key-1", "node2")})
	after, err := try(t, s, step{"node3", daemon3, travelling("b", "key-1", "node2")})
	wantCode(t, err, model.Conflict)
	if len(after.Audit) != len(s.Audit) {
		t.Errorf("the audit trail has an entry for the slower node: %+v", after.Audit[len(s.Audit)])
	}
	if !strings.Contains(err.Error(), "package a") {
		t.Errorf("the refusal does not name the package that is on its way: %v", err)
	}
	now := epoch.Add(time.Duration(s.Index) * time.Second)
	if got := s.Trips("payments", []string{"key-1"}, now).To("node2", "key-1", time.Time{}); got.Package != "a" {
		t.Errorf("the trip is %+v", got)
	}
	refused := play(t, s, step{"node2", daemon2, &commands.RefusePackage{Package: "a", Reason: "node1 does not answer"}})
	if got := refused.Trips("payments", []string{"key-1"}, now).To("node2", "key-1", time.Time{}); got.Package != "" || got.Tries != 1 ||
		got.Reason != "node1 does not answer" || got.Last.IsZero() {
		t.Errorf("after the refusal the trip is %+v", got)
	}
	play(t, refused, step{"node3", daemon3, travelling("b", "key-1", "node2")})
	replaced, later := *refused, refused.Nodes["node2"]
	later.Joined = now.Add(time.Hour)
	replaced.Nodes = maps.Clone(refused.Nodes)
	replaced.Nodes["node2"] = later
	if got := replaced.Trips("payments", []string{"key-1"}, later.Joined).To("node2", "key-1", time.Time{}); got.Tries != 0 {
		t.Errorf("a node inherits the failures of an earlier node with its name: %+v", got)
	}
	if got := s.Trips("payments", []string{"key-1"}, epoch.Add(48*time.Hour)).To("node2", "key-1", time.Time{}); got.Package != "" || got.Tries != 1 {
		t.Errorf("after its life the trip is %+v", got)
	}

	// A receipt is the end of the trip, but for the report of the keys, which comes after it.
	done := play(t, s, step{"node2", daemon2, &commands.RecordReceipt{Package: "a", Receipt: model.Receipt{Imported: 1, Statement: "eyJ.r.s"}}})
	_, err = try(t, done, step{"node3", daemon3, travelling("b", "key-1", "node2")})
	wantCode(t, err, model.Conflict)
	failed := play(t, s, step{"node2", daemon2, &commands.RecordReceipt{Package: "a", Receipt: model.Receipt{Failed: 1, Statement: "eyJ.r.s"}}})
	play(t, failed, step{"node3", daemon3, travelling("b", "key-1", "node2")})
	there := play(t, done, step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1")}, Complete: true}})
	_, err = try(t, there, step{"node3", daemon3, travelling("b", "key-1", "node2")})
	wantCode(t, err, model.Conflict)
	if there.Trips("payments", []string{"key-1"}, now).To("node2", "key-1", time.Time{}).Package != "" {
		t.Error("a key that has arrived is still on a trip")
	}
	_, err = try(t, done, step{"node2", daemon2, &commands.RefusePackage{Package: "a", Reason: "no"}})
	wantCode(t, err, model.Conflict)
	_, err = try(t, s, step{"node3", daemon3, &commands.RefusePackage{Package: "a", Reason: "no"}})
	wantCode(t, err, model.Denied)
}

// What a policy, trust and people have decided holds when the package is recorded, whatever its maker knew.
func TestTravelsByThePolicy(t *testing.T) {
	s := travelState(t)
	set := func(p model.SyncPolicy) *state.State {
		return play(t, s, step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: p}})
	}
	for name, at := range map[string]*state.State{
		"by hand":     set(model.SyncPolicy{Mode: model.ByHand}),
		"other nodes": set(model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node3"}}),
		"released":    set(model.SyncPolicy{Mode: model.OnApproval}),
		"trust":       play(t, s, step{"node1", anna, &commands.SetTrust{Trusting: "node2", Trusted: "node1"}}),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := try(t, at, step{"node1", daemon1, travelling("a", "key-1", "node2")})
			wantCode(t, err, model.Conflict)
		})
	}
	released := play(t, set(model.SyncPolicy{Mode: model.OnApproval}),
		step{"node1", anna, &commands.ReleaseKeys{Slot: "payments", Keys: []string{"key-1"}, Nodes: []string{"node2"}}})
	play(t, released, step{"node1", daemon1, travelling("a", "key-1", "node2")})
	_, err := try(t, s, step{"node1", anna, &commands.ReleaseKeys{Slot: "payments", Keys: []string{"key-7"}, Nodes: []string{"node2"}}})
	wantCode(t, err, model.NotFound)
	_, err = try(t, s, step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node8"}}}})
	wantCode(t, err, model.NotFound)
	_, err = try(t, s, step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1"}, Ready: 2}}})
	wantCode(t, err, model.Conflict)
	_, err = try(t, s, step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Ready: 4}}})
	wantCode(t, err, model.Conflict)
	covered := *s
	covered.Policies = map[string]model.Policy{model.ActSlotSync: {Act: model.ActSlotSync, Needs: 1}}
	made := play(t, &covered, step{"node1", anna, &commands.PutSeat{Slot: "new", Seat: testSeat("77"), Sync: model.Automatic}})
	if p := made.Slots["new"].Sync; p.Mode != "" {
		t.Errorf("where this takes approval, a new slot begins with %+v", p)
	}
	old := uint64(1)
	_, err = try(t, s, step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByHand}, Replaces: &old}})
	wantCode(t, err, model.Changed)
}

// A key that was removed on a node does not come back by itself: somebody restores it first.
func TestRemovedStaysAway(t *testing.T) {
	s := play(t, travelState(t), step{"node3", daemon3, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1"}, Complete: true}})
	if g := s.Keys["payments"]["node3"].Gone["key-1"]; g.Key.Label != "ca-2026" || g.At.IsZero() {
		t.Fatalf("what is remembered is %+v", g)
	}
	_, err := try(t, s, step{"node1", daemon1, travelling("a", "key-1", "node3")})
	wantCode(t, err, model.Conflict)
	restored := play(t, s, step{"node1", anna, &commands.RestoreKeys{Slot: "payments", Node: "node3", Keys: []string{"key-1"}}})
	play(t, restored, step{"node1", daemon1, travelling("a", "key-1", "node3")})
	_, err = try(t, restored, step{"node1", anna, &commands.RestoreKeys{Slot: "payments", Node: "node3", Keys: []string{"key-1"}}})
	wantCode(t, err, model.NotFound)

	back := play(t, s, step{"node3", daemon3, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1")}, Complete: true}})
	if len(back.Keys["payments"]["node3"].Gone) != 0 {
		t.Error("a key that is there counts as removed")
	}
	other := play(t, s, step{"node3", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("999")}})
	if len(other.Keys["payments"]["node3"].Gone) != 0 {
		t.Error("from another token nothing was removed")
	}
}

// A key that is destroyed everywhere stays so: nothing sends it any more, and a node that shows it later has to
// destroy it, too.
func TestDestroyEverywhere(t *testing.T) {
	s := travelState(t)
	order := &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"}
	_, err := try(t, s, step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2025"}})
	wantCode(t, err, model.Changed)
	_, err = try(t, s, step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-7"}})
	wantCode(t, err, model.NotFound)
	gone := play(t, s, step{"node3", daemon3, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1"}, Complete: true}}, step{"node1", anna, order})
	if len(gone.Keys["payments"]["node3"].Gone) != 0 {
		t.Error("somebody is still asked whether a destroyed key comes back")
	}
	renamed := testHeld("key-1")
	renamed.Label = "renamed by another program"
	play(t, s, step{"node3", daemon3, &commands.ReportKeys{Slot: "payments", Put: []model.Held{renamed}, Complete: true}}, step{"node1", anna, order})
	s = play(t, s, step{"node1", anna, order})
	_, err = try(t, s, step{"node1", anna, order})
	wantCode(t, err, model.Conflict)
	if d, _ := s.Destruction("payments", "key-1"); d.Open() != 2 || d.By != "account/anna" || d.Key.Label != "ca-2026" {
		t.Fatalf("the order is %+v", d)
	}
	_, err = try(t, s, step{"node1", daemon1, travelling("a", "key-1", "node2")})
	wantCode(t, err, model.Conflict)

	entries := len(s.Audit)
	s = play(t, s, step{"node1", daemon1, &commands.ReportDestroyed{Slot: "payments", Key: "key-1"}},
		step{"node1", daemon1, &commands.ReportDestroyed{Slot: "payments", Key: "key-1"}}, // it says so again
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1"}, Complete: true}},
		step{"node3", daemon3, &commands.ReportDestroyed{Slot: "payments", Key: "key-1", Problem: "the slot is closed"}})
	if n := len(s.Audit) - entries; n != 2 {
		t.Errorf("%d entries for two reports that said something", n)
	}
	d, _ := s.Destruction("payments", "key-1")
	if d.Open() != 1 || d.Nodes["node1"].Time.IsZero() || d.Nodes["node3"].Problem == "" || len(s.Keys["payments"]["node1"].Gone) != 0 {
		t.Errorf("the order is %+v, gone %v", d, s.Keys["payments"]["node1"].Gone)
	}
	s = play(t, s, step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1")}, Complete: true}})
	if d, _ := s.Destruction("payments", "key-1"); d.Open() != 2 {
		t.Errorf("a key that turned up again: %+v", d)
	}
	_, err = try(t, s, step{"node1", daemon1, &commands.ReportDestroyed{Slot: "payments", Key: "key-7"}})
	wantCode(t, err, model.NotFound)
}

// A key that is there is sent once more when certificates came beside it elsewhere; not those that were removed.
func TestCertificatesTravel(t *testing.T) {
	s := travelState(t)
	held := func(certs ...string) *commands.ReportKeys {
		h := testHeld("key-1")
		var digests []string
		for _, c := range certs {
			digests = append(digests, strings.Repeat(c, model.CertDigestLength/2))
		}
		h.Certs, h.Certificates = model.NewCerts(digests), len(certs)
		return &commands.ReportKeys{Slot: "payments", Put: []model.Held{h}, Complete: true}
	}
	at := func(s *state.State) time.Time { return epoch.Add(time.Duration(s.Index) * time.Second) }
	_, err := try(t, s, step{"node1", daemon1, travelling("a", "key-1", "node3")})
	wantCode(t, err, model.Conflict)
	s = play(t, s, step{"node1", daemon1, held("aa", "ce")})
	one, three := s.Keys["payments"]["node1"].List().Get("key-1"), s.Keys["payments"]["node3"].List().Get("key-1")
	if !three.LacksCerts(one) || one.LacksCerts(three) || one.CertsGone != "" || !one.CertsSince.Equal(at(s)) {
		t.Fatalf("node1 has %+v, node3 %+v", one, three)
	}
	s = play(t, s, step{"node1", daemon1, travelling("a", "key-1", "node3")})
	if got := s.Trips("payments", []string{"key-1"}, at(s)).To("node3", "key-1", one.CertsSince); got.Package != "a" {
		t.Errorf("the trip is %+v", got)
	}
	_, err = try(t, s, step{"node1", daemon1, travelling("b", "key-1", "node3")})
	wantCode(t, err, model.Conflict)
	s = play(t, s, step{"node3", daemon3, &commands.RecordReceipt{Package: "a", Receipt: model.Receipt{Present: 1, Statement: "eyJ.r.s"}}},
		step{"node3", daemon3, held("aa", "ce")})
	_, err = try(t, s, step{"node1", daemon1, travelling("b", "key-1", "node3")})
	wantCode(t, err, model.Conflict)

	// The certificate is replaced on node1: node3 gets the new one, and node1 does not get the old one back.
	s = play(t, s, step{"node1", daemon1, held("bb", "ce")})
	one, three = s.Keys["payments"]["node1"].List().Get("key-1"), s.Keys["payments"]["node3"].List().Get("key-1")
	if one.LacksCerts(three) || !three.LacksCerts(one) || one.CertsGone != model.Certs(strings.Repeat("aa", model.CertDigestLength/2)) {
		t.Errorf("node1 has %+v, node3 %+v", one, three)
	}
	_, err = try(t, s, step{"node3", daemon3, travelling("b", "key-1", "node1")})
	wantCode(t, err, model.Conflict)
	if got := play(t, s, step{"node1", daemon1, held("aa", "bb", "ce")}).Keys["payments"]["node1"].List().Get("key-1"); got.CertsGone != "" {
		t.Errorf("a certificate that is back counts as removed: %+v", got)
	}
}

// Where people approve that keys travel, a new slot does not send them without that.
func TestNewSlotUnderPolicy(t *testing.T) {
	s := play(t, new(state.State), founding()...)
	for act, want := range map[string]string{"": model.Automatic, model.ActSyncBuild: "", model.ActSyncRelease: "", model.ActSlotSync: "",
		model.ActKeyDestroy: model.Automatic} {
		at := *s
		if act != "" {
			at.Policies = map[string]model.Policy{act: {Act: act, Needs: 1, Role: model.Auditor}}
		}
		next := play(t, &at, step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("1"), Sync: model.Automatic}})
		if got := next.Slots["payments"].Sync.Mode; got != want {
			t.Errorf("with a policy on %q a new slot travels %q", act, got)
		}
	}
}
