package fsm

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// lists is a node's report of keys in the slot zones.
func lists(node string, keys ...string) step {
	r := &commands.ReportKeys{Slot: "zones"}
	for _, fp := range keys {
		r.Put = append(r.Put, testHeld(fp))
	}
	return step{node, model.Actor{Kind: model.ByNode, Name: node}, r}
}

// lonely is zones without followed deletions, and with the key "root" only on node2.
func lonely(t *testing.T) *state.State {
	t.Helper()
	return play(t, zones(t, "ksk"), step{"node1", anna, &commands.SetSync{Slot: "zones", Sync: model.SyncPolicy{Mode: model.Automatic}}}, lists("node2", "root"))
}

func removesLast(last bool) step {
	return step{"node2", anna, &commands.BeginAct{ID: "act-1", Act: model.ActKeyRemoveHere, Object: "slot/zones", Slot: "zones", Permission: model.MayManageKeys,
		Keys: model.ListOf(model.ActKey{Fingerprint: "root", Label: "ca-2026"}), Last: last}}
}

func TestLastCopy(t *testing.T) {
	destroy := step{"node1", anna, &commands.DestroyKey{Slot: "zones", Key: "root", Label: "ca-2026"}}
	follow := step{"node1", anna, &commands.SetSync{Slot: "zones", Sync: model.SyncPolicy{Mode: model.Automatic, Deletions: 10}}}
	confirm := step{"node1", anna, &commands.ConfirmLoss{Slot: "zones", Keys: []string{"root"}, Reason: "a test"}}
	for name, c := range map[string]struct {
		steps []step
		cause string // empty: it has not vanished
	}{
		"deleted":                {[]step{deletes("node2", "root")}, model.VanishedDeleted},
		"another copy stays":     {[]step{lists("node1", "root"), deletes("node2", "root")}, ""},
		"back again":             {[]step{deletes("node2", "root"), lists("node1", "root")}, ""},
		"node removed":           {[]step{{"node1", anna, &commands.RemoveNode{Node: "node2"}}}, model.VanishedWithNode},
		"forced recovery":        {[]step{{"node1", console, &commands.ForceRule{Generation: "generation-2"}}}, model.VanishedWithNode},
		"token replaced":         {[]step{{"node2", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("201")}}}, model.VanishedWithToken},
		"slot removed by a user": {[]step{{"node1", anna, &commands.RemoveSeat{Slot: "zones", Node: "node2"}}}, ""},
		"destroyed":              {[]step{destroy, deletes("node2", "root")}, ""},
		"destroyed afterwards":   {[]step{deletes("node2", "root"), destroy}, ""},
		"loss confirmed":         {[]step{deletes("node2", "root"), confirm}, ""},
		"removed as the last":    {[]step{removesLast(true), {"node2", anna, &commands.EndAct{ID: "act-1", Result: model.Done}}, deletes("node2", "root")}, ""},
		"removed, not as last":   {[]step{lists("node1", "root"), removesLast(false), deletes("node1", "root"), deletes("node2", "root")}, model.VanishedDeleted},
		"removed, back, deleted": {[]step{removesLast(true), deletes("node2", "root"), lists("node1", "root"), deletes("node1", "root")}, model.VanishedDeleted},
		"deletions follow":       {[]step{follow, deletes("node2", "root")}, ""},
		"kept, but no copy": {[]step{follow, deletes("node2", "root"),
			{"node1", anna, &commands.KeepKeys{Slot: "zones", Keys: []string{"root"}}}}, model.VanishedDeleted},
	} {
		s := playLosing(t, lonely(t), c.steps...)
		if v, vanished := s.VanishedKey("zones", "root"); vanished != (c.cause != "") || (vanished && v.Cause != c.cause) {
			t.Errorf("%s: vanished %t, %+v", name, vanished, v)
		}
		if _, vanished := s.VanishedKey("zones", "ksk"); vanished {
			t.Errorf("%s: a key that node1 has is vanished", name)
		}
		recorded := slices.ContainsFunc(s.Audit, func(e model.Entry) bool { return strings.Contains(e.Detail, "(root)") })
		if c.cause != "" && !recorded {
			t.Errorf("%s: the audit log does not name the key", name)
		}
	}
}

// playLate applies a step when whereabouts.RemovalLife has long passed.
func playLate(t *testing.T, s *state.State, st step) *state.State {
	t.Helper()
	m := model.Meta{Time: clockOf(s).Add(2 * whereabouts.RemovalLife), Node: st.node, Actor: st.actor}
	next, err := Next(s, s.Index+1, &commands.LogEntry{Kind: st.cmd.Kind(), Command: st.cmd, Meta: m})
	if err != nil {
		t.Fatalf("%s: %v", st.cmd.Kind(), err)
	}
	return next
}

// A person who accepts the loss of a key decides about the copies that go with that removal, and not about one that stays.
func TestLastCopyBesideAnother(t *testing.T) {
	last := func(node string, offline ...string) step {
		st := beginsRemoval(node, "last-"+node, offline...)
		st.cmd.(*commands.BeginAct).Last = true
		return st
	}
	besideOffline := []step{last("node1", "node2"), reportsGone("node1")}
	together := []step{beginsRemoval("node2", "first"), last("node1")}
	survives := func(node, act string) step {
		return byNode(node, &commands.ReportKeys{Slot: "payments", Survived: []string{act}})
	}
	linked := []step{{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByDevice}}}}
	alike := []step{{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}}, holdsKey("node2", "root")}

	for name, c := range map[string]struct {
		steps []step
		cause string // empty: it has not vanished
	}{
		"the token may be the same":     {slices.Concat(alike, besideOffline, []step{reportsGone("node2")}), ""},
		"the token is another one":      {slices.Concat(alike, besideOffline, []step{survives("node2", "last-node1"), reportsGone("node2")}), model.VanishedDeleted},
		"an earlier removal has failed": {slices.Concat(alike, together, []step{survives("node2", "first"), reportsGone("node1"), reportsGone("node2")}), ""},
		"the offline copy stays":        {besideOffline, ""},
		"the offline copy is deleted":   {slices.Concat(besideOffline, []step{reportsGone("node2")}), model.VanishedDeleted},
		"the offline node is removed":   {slices.Concat(besideOffline, []step{{"node1", anna, &commands.RemoveNode{Node: "node2"}}}), model.VanishedWithNode},
		"the offline copy is removed":   {slices.Concat(besideOffline, []step{last("node2"), reportsGone("node2")}), ""},
		"the device removes the other":  {slices.Concat(linked, besideOffline, []step{reportsGone("node2")}), ""},
		"together, in order":            {slices.Concat(together, []step{reportsGone("node2"), reportsGone("node1")}), ""},
		"together, overtaken":           {slices.Concat(together, []step{reportsGone("node1"), reportsGone("node2")}), ""},
		"the first copy survives": {slices.Concat(together,
			[]step{reportsGone("node1"), survives("node2", "first"), reportsGone("node2")}), model.VanishedDeleted},
		"the last copy survives": {slices.Concat(together,
			[]step{reportsGone("node2"), survives("node1", "last-node1"), reportsGone("node1")}), model.VanishedDeleted},
	} {
		s := playLosing(t, twoCopies(t), c.steps...)
		if v, _ := s.VanishedKey("payments", "root"); v.Cause != c.cause {
			t.Errorf("%s: cause %q, want %q", name, v.Cause, c.cause)
		}
	}

	s := playLosing(t, twoCopies(t), slices.Concat(alike, besideOffline)...)
	s = playLate(t, s, reportsGone("node2"))
	if v, _ := s.VanishedKey("payments", "root"); v.Cause != "" {
		t.Errorf("a token with the same serial number is first read much later: cause %q", v.Cause)
	}

	unreported := playLosing(t, twoCopies(t), append(together, reportsGone("node1"))...)
	another := last("node2")
	another.cmd.(*commands.BeginAct).Keys = model.ListOf(model.ActKey{Fingerprint: "other"})
	for name, s := range map[string]*state.State{
		"alone":                 unreported,
		"after another removal": playLate(t, play(t, unreported, holdsKey("node2", "other")), another),
	} {
		s = playLate(t, s, reportsGone("node2"))
		if len(s.Vanished) > 0 || s.ListsKey("payments", "root") {
			t.Errorf("a removal that is reported late, %s: the vanished keys are %+v", name, s.Vanished)
		}
	}

	s = twoCopies(t)
	older := s.Nodes["node2"]
	older.Protocol = lastOf(earlier.RemovalsCoverAllCopies)
	s.Nodes = cow.With(s.Nodes, "node2", older)
	s = playLosing(t, s, append(besideOffline, reportsGone("node2"))...)
	if len(s.Vanished) > 0 {
		t.Error("an older node would reach another state")
	}
}

// A key that a person restores returns to all nodes. One that a program creates again does not.
func TestRestoredKeyReturnsEverywhere(t *testing.T) {
	s := play(t, lonely(t), deletes("node1", "ksk"), deletes("node2", "ksk"), deletes("node3", "ksk"))
	p := restoredPackage()
	p.Slot = "zones"
	p.Keys = []string{"ksk"}
	if gone := play(t, s, step{"node1", anna, &commands.RecordPackage{Package: p}}, lists("node1", "ksk")).Keys["zones"]["node2"].Gone; len(gone) > 0 {
		t.Errorf("after a restore: %v", gone)
	}
	if len(play(t, s, lists("node1", "ksk")).Keys["zones"]["node2"].Gone) == 0 {
		t.Error("a program has undone the removal on another node")
	}
}

func TestConfirmLoss(t *testing.T) {
	s := play(t, lonely(t), deletes("node2", "root"), step{"node1", anna, testAPIToken("anna", "ci")})
	for name, c := range map[string]struct {
		by   model.Actor
		keys []string
		want model.Code
	}{
		"by a node":           {daemon1, []string{"root"}, model.Denied},
		"with an API token":   {viaToken("anna", "ci"), []string{"root"}, model.Denied},
		"a key that is there": {anna, []string{"root", "ksk"}, model.NotFound},
	} {
		if _, err := try(t, s, step{"node1", c.by, &commands.ConfirmLoss{Slot: "zones", Keys: c.keys, Reason: "a test"}}); !isCode(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}

	s = play(t, s, step{"node1", anna, &commands.ConfirmLoss{Slot: "zones", Keys: []string{"root"}, Reason: "a test"}})
	if d, _ := s.Destruction("zones", "root"); d.Ender() != model.EndedByLoss {
		t.Errorf("ended by %q", d.Ender())
	}
	if _, ordered := play(t, s, lists("node1", "root")).Destruction("zones", "root"); ordered {
		t.Error("a lost key that is found again would be destroyed")
	}
}

// Keys that vanished while a node was older are recorded with the last upgrade.
func TestVanishedBeforeUpgrade(t *testing.T) {
	s := lonely(t)
	n := s.Nodes["node3"]
	n.Protocol = lastOf(earlier.VanishedKeysUnrecorded)
	s.Nodes = cow.With(s.Nodes, "node3", n)
	if s = play(t, s, deletes("node2", "root")); len(s.Vanished) > 0 {
		t.Fatal("an older node could not read the state")
	}
	n.Protocol = model.Protocol
	if s = play(t, s, step{"node3", daemon3, &commands.SetNode{Node: n}}); len(s.VanishedKeys()) != 1 {
		t.Errorf("vanished: %+v", s.Vanished)
	}
}

func TestWithdrawDestruction(t *testing.T) {
	withdraw := step{"node1", anna, &commands.WithdrawDestruction{Slot: "zones", Key: "ksk"}}
	s := play(t, lonely(t), step{"node1", anna, &commands.DestroyKey{Slot: "zones", Key: "ksk", Label: "ca-2026"}})
	for name, c := range map[string]struct {
		before step
		stays  bool
	}{
		"a node has failed": {step{"node2", daemon2, &commands.ReportDestroyed{Slot: "zones", Key: "ksk", Problem: "it is protected"}}, false},
		"a node has obeyed": {step{"node2", daemon2, &commands.ReportDestroyed{Slot: "zones", Key: "ksk"}}, true},
		"a node is at it": {step{"node2", daemon2,
			&commands.BeginAct{ID: "act-1", Act: actDestroyHere, Object: "slot/zones", Slot: "zones", Permission: model.MaySynchronize}}, true},
	} {
		next, err := try(t, play(t, s, c.before), withdraw)
		if _, ordered := next.Destruction("zones", "ksk"); ordered != c.stays || (ordered && !isCode(err, model.Conflict)) {
			t.Errorf("%s: ordered %t, %v", name, ordered, err)
		}
	}
}

// withOrders returns s with n finished orders more.
func withOrders(s *state.State, n int, ender model.Ender) *state.State {
	next := *s
	next.Destroyed = map[string]model.Destruction{}
	maps.Copy(next.Destroyed, s.Destroyed)
	for i := range n {
		d := model.Destruction{Slot: "zones", Key: model.Held{Fingerprint: fmt.Sprint(ender, i)}, Time: epoch.Add(-time.Duration(i+1) * time.Hour), EndedBy: ender}
		next.Destroyed[d.Name()] = d
	}
	return &next
}

func TestOrdersLeaveRoomForPeople(t *testing.T) {
	base := play(t, lonely(t), step{"node1", anna, testAPIToken("anna", "ci")})
	for name, c := range map[string]struct {
		people, programs int
		by               model.Actor
		refused, alert   bool
	}{
		"full of programs, a person":  {0, model.MaxDestroyed, anna, false, false},
		"full of programs, a program": {0, model.MaxDestroyed, viaToken("anna", "ci"), false, false},
		"the reserve, a person":       {state.WithoutReserve(model.MaxDestroyed), 0, anna, false, true},
		"the reserve, a program":      {state.WithoutReserve(model.MaxDestroyed), 0, viaToken("anna", "ci"), true, true},
		"full of people, a person":    {model.MaxDestroyed, 0, anna, true, true},
	} {
		s := withOrders(withOrders(base, c.people, model.EndedByPerson), c.programs, model.EndedByClient)
		destroy := func(s *state.State, by model.Actor) (*state.State, error) {
			return Next(s, s.Index+1, &commands.LogEntry{Kind: model.ActKeyDestroy, Meta: model.Meta{Time: clockOf(s), Node: "node1", Actor: by},
				Command: &commands.DestroyKey{Slot: "zones", Key: "root", Label: "ca-2026"}})
		}

		next, err := destroy(s, c.by)
		if isCode(err, model.Full) != c.refused || len(next.Destroyed) > model.MaxDestroyed ||
			slices.ContainsFunc(s.Capacities(), model.Capacity.NearlyFull) != c.alert {
			t.Errorf("%s: %d orders, %v", name, len(next.Destroyed), err)
		}
		if _, kept := next.Destruction("zones", fmt.Sprint(model.EndedByClient, 0)); c.programs > 0 && !kept {
			t.Errorf("%s: the newest order is forgotten", name)
		}

		if c.refused {
			if err := applyForgetDestroyed(&commands.ForgetDestroyed{Before: epoch.Add(-100 * time.Hour)}, next); err != nil {
				t.Fatal(err)
			}
			if _, err := destroy(next, c.by); err != nil {
				t.Errorf("%s, after old orders were forgotten: %v", name, err)
			}
		}
	}
}

// Each list that can be full has an alert, unless the person who fills it gets the refusal and can make room.
func TestEachLimitHasAWayOut(t *testing.T) {
	watched := map[string]bool{"history-full": true} // by the alert certificate_history_full
	for _, c := range lonely(t).Capacities() {
		watched[c.Refusal] = true
	}

	immediate := strings.Fields(`passkeys-full certificates-full own-api-tokens-full own-requests-full votes-full dismissals-full codes-full
		generations-full released-full client-renewals escrow-masters-full custodian-cards-full share-cards-full key-history-full reserved crl-too-long
		too-many-destinations too-many-recipients carried-full carried-places-full exports-full client-nodes-full watched-full risks-full`)
	reported := []string{"data-full", "notices-full", "watched-too-long"} // nodes stay below these limits, and say so
	source, err := os.ReadFile("../model/refusals_table.go")
	if err != nil {
		t.Fatal(err)
	}

	found := regexp.MustCompile(`"([a-z-]+)": +\{Full,`).FindAllStringSubmatch(string(source), -1)
	for _, m := range found {
		if !watched[m[1]] && !slices.Contains(immediate, m[1]) && !slices.Contains(reported, m[1]) {
			t.Errorf("nothing warns before the refusal %s: add its list to Capacities", m[1])
		}
	}

	if len(found) < len(immediate) {
		t.Errorf("only %d refusals were found", len(found))
	}
}

func TestUsesDoNotBlockReturningKeys(t *testing.T) {
	s := play(t, lonely(t), step{"node1", anna,
		&commands.SetSlotSettings{Slot: "zones", Uses: []string{model.UseNewCA}, Accounts: model.AllAccounts}}, deletes("node2", "root"))
	for fp, allowed := range map[string]bool{"root": true, "stranger": false} {
		restore := &commands.BeginAct{Act: model.ActBackupRestore, Slot: "zones", Kinds: model.ListOf(model.UseOther),
			Keys: model.ListOf(model.ActKey{Fingerprint: fp})}
		if err := rules.CheckUses(s, restore, anna); (err == nil) != allowed {
			t.Errorf("%s: %v", fp, err)
		}
	}
}

func TestTestedKeys(t *testing.T) {
	code := strings.Repeat("1", 64)
	other := strings.Repeat("2", 64)
	drill := func(opens, result string, keys ...string) step {
		return step{"node1", daemon1, &commands.ReportTested{Slot: "zones", Opens: opens, Result: result, Keys: keys}}
	}
	s := play(t, lonely(t), drill(code, model.TestVerified, "ksk", "stranger"), drill(code, model.TestMissing, "ksk", "root"))
	if s.Tested("zones", "ksk").Result != model.TestVerified || s.Tested("zones", "root").Result != model.TestMissing || len(s.Backup.Tested) != 2 {
		t.Errorf("tested: %+v", s.Backup.Tested)
	}
	if s = play(t, s, drill(other, model.TestVerified, "root")); len(s.Backup.Tested) != 1 {
		t.Errorf("after a drill with another code: %+v", s.Backup.Tested)
	}
}

// TestFailureOfAKeyStays: only a drill in a slot's token ends it.
func TestFailureOfAKeyStays(t *testing.T) {
	code := strings.Repeat("1", 64)
	other := strings.Repeat("2", 64)
	s := lonely(t)
	for i, c := range []struct {
		opens, result, from string
		index               uint64
		counts              string // of the backups 10, 20 and 30 of node1, and then of node2
	}{
		{code, model.TestOpened, "node1", 20, "yyyyyy"},
		{code, model.TestFailed, "node1", 20, "------"},
		{code, model.TestOpened, "node1", 30, "------"},
		{other, model.TestMissing, "node1", 30, "------"},
		{other, model.TestVerified, "node1", 10, "y-----"},
		{other, model.TestVerified, "node1", 30, "--yyyy"},
		{other, model.TestVerified, "node1", 10, "--yyyy"},
		{other, model.TestFailed, "node1", 30, "------"},
		{other, model.TestVerified, "node2", 20, "----yy"},
	} {
		s = play(t, s, step{"node1", daemon1, &commands.ReportTested{Slot: "zones", Opens: c.opens, Result: c.result, Keys: []string{"ksk"},
			From: c.from, Index: c.index}})
		got := []byte("------")
		for n := range got {
			if state.BackupCounts(s.Tested("zones", "ksk"), s, []string{"node1", "node2"}[n/3], uint64(n%3+1)*10) {
				got[n] = 'y'
			}
		}
		if string(got) != c.counts {
			t.Errorf("after step %d: %s, want %s", i, got, c.counts)
		}
	}
}

// expectedAll sets the fields of protocol 5 that no history sets.
func expectedAll(s *state.State) {
	s.Vanished = cow.With(s.Vanished, "key-0 payments",
		model.Vanished{Slot: "payments", Key: testHeld("key-0"), Backup: model.StoredAt{Node: "node1", Target: "nas", File: "b.tar", Local: true}})
	s.Uncertified = s.Vanished
	s.Backup.Tested = map[string]model.Tested{"key-1 payments": {Time: epoch, Opens: "opens", Result: model.TestVerified,
		Failure: &model.DrillFailure{Nodes: map[string]model.DrilledBackups{"node1": {Failed: 3, Verified: 7}}}}}
	s.Backup.Drills = append(slices.Clip(s.Backup.Drills), model.Drill{Partial: true, OpenedOnly: 1, KeysOnly: true})
	slot := s.Slots["payments"]
	seat := slot.Seats["node1"]
	seat.NoToken = true
	slot.Seats = cow.With(slot.Seats, "node1", seat)
	s.Slots = cow.With(s.Slots, "payments", slot)
	s.Backup.Runs = cow.With(s.Backup.Runs, "node9",
		[]model.BackupRun{{Address: "/nas", Refused: epoch, Newest: model.NewestBackup{File: "b.tar", ID: "b1", Created: epoch, Index: 7}}})
	inv := s.Keys["payments"]["node1"]
	inv.Ending = map[string]time.Time{"key-1": epoch}
	inv.Kept = map[string]bool{"key-1": true}
	inv.Incomplete = true
	inv.Revision = 7
	inv.RemovingAlike = map[string]string{"root": "act"}
	inv.Removing = map[string]string{"key-1": "act-1"}
	s.Approvals = cow.With(s.Approvals, "losing", model.Approval{ID: "losing", Loss: "0a-1"})
	inv.Gone = cow.With(inv.Gone, "key-0", model.Gone{Key: testHeld("key-0"), Confirmed: true, Wiped: true})
	s.Keys = cow.With(s.Keys, "payments", cow.With(s.Keys["payments"], "node1", inv))
	for label, slot := range s.Backup.After.Slots {
		slot.Keys = cow.With(slot.Keys, "key-0", model.LostKey{Latest: model.LatestCopy{ID: "01", Node: "node1", Editions: "0a0b0c0d", Backup: "b1",
			Outdated: true, Secret: true, Label: "root", Certs: testHeld("key-0").Certs, ProtectedSince: epoch, Born: true}})
		s.Backup.After.Slots[label] = slot
	}
}
