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
)

// lists is a node's report of keys in the slot zones.
func lists(node string, keys ...string) step {
	r := &ReportKeys{Slot: "zones"}
	for _, fp := range keys {
		r.Put = append(r.Put, testHeld(fp))
	}
	return step{node, Actor{Kind: ByNode, Name: node}, r}
}

// lonely is zones without followed deletions, and with the key "root" only on node2.
func lonely(t *testing.T) *State {
	t.Helper()
	return play(t, zones(t, "ksk"), step{"node1", anna, &SetSync{Slot: "zones", Sync: SyncPolicy{Mode: Automatic}}}, lists("node2", "root"))
}

func removesLast(last bool) step {
	return step{"node2", anna, &BeginAct{ID: "act-1", Act: keyRemoveHere, Object: "slot/zones", Slot: "zones", Permission: MayManageKeys,
		Keys: ListOf(ActKey{Fingerprint: "root", Label: "ca-2026"}), Last: last}}
}

func TestLastCopy(t *testing.T) {
	destroy := step{"node1", anna, &DestroyKey{Slot: "zones", Key: "root", Label: "ca-2026"}}
	follow := step{"node1", anna, &SetSync{Slot: "zones", Sync: SyncPolicy{Mode: Automatic, Deletions: 10}}}
	confirm := step{"node1", anna, &ConfirmLoss{Slot: "zones", Keys: []string{"root"}, Reason: "a test"}}
	for name, c := range map[string]struct {
		steps []step
		cause string // empty: it has not vanished
	}{
		"deleted":                {[]step{deletes("node2", "root")}, VanishedDeleted},
		"another copy stays":     {[]step{lists("node1", "root"), deletes("node2", "root")}, ""},
		"back again":             {[]step{deletes("node2", "root"), lists("node1", "root")}, ""},
		"node removed":           {[]step{{"node1", anna, &RemoveNode{Node: "node2"}}}, VanishedWithNode},
		"forced recovery":        {[]step{{"node1", console, &ForceRule{Generation: "generation-2"}}}, VanishedWithNode},
		"token replaced":         {[]step{{"node2", anna, &PutSeat{Slot: "zones", Seat: testSeat("201")}}}, VanishedWithToken},
		"slot removed by a user": {[]step{{"node1", anna, &RemoveSeat{Slot: "zones", Node: "node2"}}}, ""},
		"destroyed":              {[]step{destroy, deletes("node2", "root")}, ""},
		"destroyed afterwards":   {[]step{deletes("node2", "root"), destroy}, ""},
		"loss confirmed":         {[]step{deletes("node2", "root"), confirm}, ""},
		"removed as the last":    {[]step{removesLast(true), {"node2", anna, &EndAct{ID: "act-1", Result: Done}}, deletes("node2", "root")}, ""},
		"removed, not as last":   {[]step{lists("node1", "root"), removesLast(false), deletes("node1", "root"), deletes("node2", "root")}, VanishedDeleted},
		"removed, back, deleted": {[]step{removesLast(true), deletes("node2", "root"), lists("node1", "root"), deletes("node1", "root")}, VanishedDeleted},
		"deletions follow":       {[]step{follow, deletes("node2", "root")}, ""},
		"kept, but no copy":      {[]step{follow, deletes("node2", "root"), {"node1", anna, &KeepKeys{Slot: "zones", Keys: []string{"root"}}}}, VanishedDeleted},
	} {
		s := playLosing(t, lonely(t), c.steps...)
		if v, vanished := s.VanishedKey("zones", "root"); vanished != (c.cause != "") || (vanished && v.Cause != c.cause) {
			t.Errorf("%s: vanished %t, %+v", name, vanished, v)
		}
		if _, vanished := s.VanishedKey("zones", "ksk"); vanished {
			t.Errorf("%s: a key that node1 has is vanished", name)
		}
		recorded := slices.ContainsFunc(s.Audit, func(e Entry) bool { return strings.Contains(e.Detail, "(root)") })
		if c.cause != "" && !recorded {
			t.Errorf("%s: the audit log does not name the key", name)
		}
	}
}

// playLate applies a step when removalLife has long passed.
func playLate(t *testing.T, s *State, st step) *State {
	t.Helper()
	m := Meta{Time: clockOf(s).Add(2 * removalLife), Node: st.node, Actor: st.actor}
	next, err := Next(s, s.Index+1, &LogEntry{Kind: st.cmd.Kind(), Command: st.cmd, Meta: m})
	if err != nil {
		t.Fatalf("%s: %v", st.cmd.Kind(), err)
	}
	return next
}

// A person who accepts the loss of a key decides about the copies that go with that removal, and not about one that stays.
func TestLastCopyBesideAnother(t *testing.T) {
	last := func(node string, offline ...string) step {
		st := beginsRemoval(node, "last-"+node, offline...)
		st.cmd.(*BeginAct).Last = true
		return st
	}
	besideOffline := []step{last("node1", "node2"), reportsGone("node1")}
	together := []step{beginsRemoval("node2", "first"), last("node1")}
	survives := func(node, act string) step {
		return byNode(node, &ReportKeys{Slot: "payments", Survived: []string{act}})
	}
	linked := []step{{"node1", anna, &SetSync{Slot: "payments", Sync: SyncPolicy{Mode: ByDevice}}}}
	alike := []step{{"node2", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}}, holdsKey("node2", "root")}

	for name, c := range map[string]struct {
		steps []step
		cause string // empty: it has not vanished
	}{
		"the token may be the same":     {slices.Concat(alike, besideOffline, []step{reportsGone("node2")}), ""},
		"the token is another one":      {slices.Concat(alike, besideOffline, []step{survives("node2", "last-node1"), reportsGone("node2")}), VanishedDeleted},
		"an earlier removal has failed": {slices.Concat(alike, together, []step{survives("node2", "first"), reportsGone("node1"), reportsGone("node2")}), ""},
		"the offline copy stays":        {besideOffline, ""},
		"the offline copy is deleted":   {slices.Concat(besideOffline, []step{reportsGone("node2")}), VanishedDeleted},
		"the offline node is removed":   {slices.Concat(besideOffline, []step{{"node1", anna, &RemoveNode{Node: "node2"}}}), VanishedWithNode},
		"the offline copy is removed":   {slices.Concat(besideOffline, []step{last("node2"), reportsGone("node2")}), ""},
		"the device removes the other":  {slices.Concat(linked, besideOffline, []step{reportsGone("node2")}), ""},
		"together, in order":            {slices.Concat(together, []step{reportsGone("node2"), reportsGone("node1")}), ""},
		"together, overtaken":           {slices.Concat(together, []step{reportsGone("node1"), reportsGone("node2")}), ""},
		"the first copy survives":       {slices.Concat(together, []step{reportsGone("node1"), survives("node2", "first"), reportsGone("node2")}), VanishedDeleted},
		"the last copy survives":        {slices.Concat(together, []step{reportsGone("node2"), survives("node1", "last-node1"), reportsGone("node1")}), VanishedDeleted},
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
	another.cmd.(*BeginAct).Keys = ListOf(ActKey{Fingerprint: "other"})
	for name, s := range map[string]*State{
		"alone":                 unreported,
		"after another removal": playLate(t, play(t, unreported, holdsKey("node2", "other")), another),
	} {
		s = playLate(t, s, reportsGone("node2"))
		if len(s.Vanished) > 0 || s.listsKey("payments", "root") {
			t.Errorf("a removal that is reported late, %s: the vanished keys are %+v", name, s.Vanished)
		}
	}

	s = twoCopies(t)
	older := s.Nodes["node2"]
	older.Protocol = lastOf(removalsCoverAllCopies)
	s.Nodes = with(s.Nodes, "node2", older)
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
	if gone := play(t, s, step{"node1", anna, &RecordPackage{Package: p}}, lists("node1", "ksk")).Keys["zones"]["node2"].Gone; len(gone) > 0 {
		t.Errorf("after a restore: %v", gone)
	}
	if len(play(t, s, lists("node1", "ksk")).Keys["zones"]["node2"].Gone) == 0 {
		t.Error("a program has undone the removal on another node")
	}
}

func TestConfirmLoss(t *testing.T) {
	s := play(t, lonely(t), deletes("node2", "root"), step{"node1", anna, testAPIToken("anna", "ci")})
	for name, c := range map[string]struct {
		by   Actor
		keys []string
		want Code
	}{
		"by a node":           {daemon1, []string{"root"}, Denied},
		"with an API token":   {viaToken("anna", "ci"), []string{"root"}, Denied},
		"a key that is there": {anna, []string{"root", "ksk"}, NotFound},
	} {
		if _, err := try(t, s, step{"node1", c.by, &ConfirmLoss{Slot: "zones", Keys: c.keys, Reason: "a test"}}); !isCode(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}

	s = play(t, s, step{"node1", anna, &ConfirmLoss{Slot: "zones", Keys: []string{"root"}, Reason: "a test"}})
	if d, _ := s.Destruction("zones", "root"); d.Ender() != EndedByLoss {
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
	n.Protocol = lastOf(vanishedKeysUnrecorded)
	s.Nodes = with(s.Nodes, "node3", n)
	if s = play(t, s, deletes("node2", "root")); len(s.Vanished) > 0 {
		t.Fatal("an older node could not read the state")
	}
	n.Protocol = Protocol
	if s = play(t, s, step{"node3", daemon3, &SetNode{Node: n}}); len(s.VanishedKeys()) != 1 {
		t.Errorf("vanished: %+v", s.Vanished)
	}
}

func TestWithdrawDestruction(t *testing.T) {
	withdraw := step{"node1", anna, &WithdrawDestruction{Slot: "zones", Key: "ksk"}}
	s := play(t, lonely(t), step{"node1", anna, &DestroyKey{Slot: "zones", Key: "ksk", Label: "ca-2026"}})
	for name, c := range map[string]struct {
		before step
		stays  bool
	}{
		"a node has failed": {step{"node2", daemon2, &ReportDestroyed{Slot: "zones", Key: "ksk", Problem: "it is protected"}}, false},
		"a node has obeyed": {step{"node2", daemon2, &ReportDestroyed{Slot: "zones", Key: "ksk"}}, true},
		"a node is at it": {step{"node2", daemon2,
			&BeginAct{ID: "act-1", Act: actDestroyHere, Object: "slot/zones", Slot: "zones", Permission: MaySynchronize}}, true},
	} {
		next, err := try(t, play(t, s, c.before), withdraw)
		if _, ordered := next.Destruction("zones", "ksk"); ordered != c.stays || (ordered && !isCode(err, Conflict)) {
			t.Errorf("%s: ordered %t, %v", name, ordered, err)
		}
	}
}

// withOrders returns s with n finished orders more.
func withOrders(s *State, n int, ender Ender) *State {
	next := *s
	next.Destroyed = map[string]Destruction{}
	maps.Copy(next.Destroyed, s.Destroyed)
	for i := range n {
		d := Destruction{Slot: "zones", Key: Held{Fingerprint: fmt.Sprint(ender, i)}, Time: epoch.Add(-time.Duration(i+1) * time.Hour), EndedBy: ender}
		next.Destroyed[d.Name()] = d
	}
	return &next
}

func TestOrdersLeaveRoomForPeople(t *testing.T) {
	base := play(t, lonely(t), step{"node1", anna, testAPIToken("anna", "ci")})
	for name, c := range map[string]struct {
		people, programs int
		by               Actor
		refused, alert   bool
	}{
		"full of programs, a person":  {0, maxDestroyed, anna, false, false},
		"full of programs, a program": {0, maxDestroyed, viaToken("anna", "ci"), false, false},
		"the reserve, a person":       {withoutReserve(maxDestroyed), 0, anna, false, true},
		"the reserve, a program":      {withoutReserve(maxDestroyed), 0, viaToken("anna", "ci"), true, true},
		"full of people, a person":    {maxDestroyed, 0, anna, true, true},
	} {
		s := withOrders(withOrders(base, c.people, EndedByPerson), c.programs, EndedByClient)
		destroy := func(s *State, by Actor) (*State, error) {
			return Next(s, s.Index+1, &LogEntry{Kind: keyDestroy, Meta: Meta{Time: clockOf(s), Node: "node1", Actor: by},
				Command: &DestroyKey{Slot: "zones", Key: "root", Label: "ca-2026"}})
		}

		next, err := destroy(s, c.by)
		if isCode(err, Full) != c.refused || len(next.Destroyed) > maxDestroyed || slices.ContainsFunc(s.Capacities(), Capacity.NearlyFull) != c.alert {
			t.Errorf("%s: %d orders, %v", name, len(next.Destroyed), err)
		}
		if _, kept := next.Destruction("zones", fmt.Sprint(EndedByClient, 0)); c.programs > 0 && !kept {
			t.Errorf("%s: the newest order is forgotten", name)
		}

		if c.refused {
			if err := (&ForgetDestroyed{Before: epoch.Add(-100 * time.Hour)}).apply(next, Meta{}); err != nil {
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
		too-many-destinations too-many-recipients carried-full carried-places-full exports-full client-nodes-full`)
	reported := []string{"data-full", "notices-full"} // nodes stay below these limits, and say so
	source, err := os.ReadFile("refusals_table.go")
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
	s := play(t, lonely(t), step{"node1", anna, &SetPartition{Slot: "zones", Uses: []string{UseNewCA}, Accounts: AllAccounts}}, deletes("node2", "root"))
	for fp, allowed := range map[string]bool{"root": true, "stranger": false} {
		restore := &BeginAct{Act: backupRestore, Slot: "zones", Kinds: ListOf(UseOther), Keys: ListOf(ActKey{Fingerprint: fp})}
		if err := s.CheckUses(restore, anna); (err == nil) != allowed {
			t.Errorf("%s: %v", fp, err)
		}
	}
}

func TestTestedKeys(t *testing.T) {
	code := strings.Repeat("1", 64)
	other := strings.Repeat("2", 64)
	drill := func(opens, result string, keys ...string) step {
		return step{"node1", daemon1, &ReportTested{Slot: "zones", Opens: opens, Result: result, Keys: keys}}
	}
	s := play(t, lonely(t), drill(code, TestVerified, "ksk", "stranger"), drill(code, TestMissing, "ksk", "root"))
	if s.Tested("zones", "ksk").Result != TestVerified || s.Tested("zones", "root").Result != TestMissing || len(s.Backup.Tested) != 2 {
		t.Errorf("tested: %+v", s.Backup.Tested)
	}
	if s = play(t, s, drill(other, TestVerified, "root")); len(s.Backup.Tested) != 1 {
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
		{code, TestOpened, "node1", 20, "yyyyyy"},
		{code, TestFailed, "node1", 20, "------"},
		{code, TestOpened, "node1", 30, "------"},
		{other, TestMissing, "node1", 30, "------"},
		{other, TestVerified, "node1", 10, "y-----"},
		{other, TestVerified, "node1", 30, "--yyyy"},
		{other, TestVerified, "node1", 10, "--yyyy"},
		{other, TestFailed, "node1", 30, "------"},
		{other, TestVerified, "node2", 20, "----yy"},
	} {
		s = play(t, s, step{"node1", daemon1, &ReportTested{Slot: "zones", Opens: c.opens, Result: c.result, Keys: []string{"ksk"}, From: c.from, Index: c.index}})
		got := []byte("------")
		for n := range got {
			if s.Tested("zones", "ksk").Counts(s, []string{"node1", "node2"}[n/3], uint64(n%3+1)*10) {
				got[n] = 'y'
			}
		}
		if string(got) != c.counts {
			t.Errorf("after step %d: %s, want %s", i, got, c.counts)
		}
	}
}

// expectedAll sets the fields of protocol 5 that no history sets.
func expectedAll(s *State) {
	s.Vanished = with(s.Vanished, "key-0 payments", Vanished{Slot: "payments", Key: testHeld("key-0"), Backup: StoredAt{"node1", "nas", "b.tar", true}})
	s.Uncertified = s.Vanished
	s.Backup.Tested = map[string]Tested{"key-1 payments": {Time: epoch, Opens: "opens", Result: TestVerified,
		Failure: &DrillFailure{map[string]DrilledBackups{"node1": {Failed: 3, Verified: 7}}}}}
	s.Backup.Drills = append(slices.Clip(s.Backup.Drills), Drill{Partial: true, OpenedOnly: 1, KeysOnly: true})
	slot := s.Slots["payments"]
	seat := slot.Seats["node1"]
	seat.NoToken = true
	slot.Seats = with(slot.Seats, "node1", seat)
	s.Slots = with(s.Slots, "payments", slot)
	s.Backup.Runs = with(s.Backup.Runs, "node9", []BackupRun{{Address: "/nas", Refused: epoch, Newest: NewestBackup{"b.tar", "b1", epoch, 7}}})
	inv := s.Keys["payments"]["node1"]
	inv.Ending = map[string]time.Time{"key-1": epoch}
	inv.Kept = map[string]bool{"key-1": true}
	inv.Incomplete = true
	inv.Revision = 7
	inv.RemovingAlike = map[string]string{"root": "act"}
	inv.Removing = map[string]string{"key-1": "act-1"}
	s.Approvals = with(s.Approvals, "losing", Approval{ID: "losing", Loss: "0a-1"})
	inv.Gone = with(inv.Gone, "key-0", Gone{Key: testHeld("key-0"), Confirmed: true, Wiped: true})
	s.Keys = with(s.Keys, "payments", with(s.Keys["payments"], "node1", inv))
	for label, slot := range s.Backup.After.Slots {
		slot.Keys = with(slot.Keys, "key-0", LostKey{Latest: LatestCopy{"01", "node1", "0a0b0c0d", "b1", true, true, "root", testHeld("key-0").Certs, epoch, true}})
		s.Backup.After.Slots[label] = slot
	}
}
