package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/internal/cow"
)

// hsmEntries returns the entries about HSM events.
func hsmEntries(s *state.State) []model.Entry {
	return slices.DeleteFunc(slices.Clone(s.Audit), func(e model.Entry) bool { return !strings.HasPrefix(e.Act, "hsm.") })
}

func node2Loses(keys ...string) step {
	return step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: keys, Complete: true}}
}

func node2Gains(keys ...model.Held) step {
	return step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: keys}}
}

func unverifiedKey(label string) model.Held {
	return model.Held{Fingerprint: model.Nameprint(model.PrivateKey, "DSA", "01", label, 0), Class: model.PrivateKey, Type: "DSA", ID: "01",
		Label: label, Obstacle: "type"}
}

// alertActs returns the acts of the entries with an alert.
func alertActs(s *state.State) (acts []string) {
	for _, e := range s.Audit {
		if e.Alert != "" {
			acts = append(acts, e.Act)
		}
	}
	return acts
}

var node2IsQuiet = step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", LogLosses: true}}

func TestLossIsOneEntry(t *testing.T) {
	wipe := step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-3"}, Wiped: []string{"key-3"}}}
	s := play(t, twoTokens(t), node2Loses("key-1"), node2Loses("key-2"), wipe, node2IsQuiet, node2IsQuiet)
	list := hsmEntries(s)
	if len(list) != 1 {
		t.Fatalf("the entries are %+v", list)
	}
	e := list[0]
	if e.Act != model.NoteTokenErased || e.Alert != model.AlertHSM || !strings.Contains(e.Detail, "3 keys") || len(e.Keys.Items()) != 3 ||
		e.Slots != model.ListOf("payments") {
		t.Errorf("the entry is %+v", e)
	}
	if shown := hsmEntries(views.Hiding(s, []string{"payments"})); len(shown) > 0 {
		t.Errorf("a view without the slot has %+v", shown)
	}

	s = play(t, s, step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1"), testHeld("key-2")}}})
	if list := hsmEntries(s); len(list) != 1 {
		t.Errorf("while a key is still missing, the entries are %+v", list)
	}
	s = play(t, s, step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-3")}}})
	if list := hsmEntries(s); len(list) != 2 || list[1].Act != model.ActKeysBack || list[1].Alert != "" || s.Keys["payments"]["node2"].Lost != nil {
		t.Errorf("with all keys back, the entries are %+v", list)
	}
}

func TestEachLossEndsOnce(t *testing.T) {
	gone := node2Loses("key-1", "key-2")
	vanish := step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1", "key-2"}}}
	confirm := func(keys ...string) step {
		return step{"node1", anna, &commands.ConfirmLoss{Slot: "payments", Keys: keys, Reason: "a test"}}
	}
	back := node2Gains(testHeld("key-2"))
	order := step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: testHeld("key-1").Label}}
	destroyed := step{"node1", daemon1, &commands.ReportDestroyed{Slot: "payments", Key: "key-1"}}
	withdraw := step{"node1", anna, &commands.WithdrawDestruction{Slot: "payments", Key: "key-1"}}

	for name, c := range map[string]struct {
		before []step
		last   step
		end    string
	}{
		"confirmed as lost":     {[]step{gone, node2IsQuiet, vanish, confirm("key-1")}, confirm("key-2"), model.ActKeysGivenUp},
		"the last is destroyed": {[]step{gone, node2IsQuiet, back, order}, destroyed, model.ActKeysGivenUp},
		"the last comes back":   {[]step{gone, node2IsQuiet, order, destroyed}, back, model.ActKeysBack},
		"a withdrawn order":     {[]step{gone, node2IsQuiet, back, order, withdraw}, node2Gains(testHeld("key-1")), model.ActKeysBack},
		"before it is logged":   {[]step{gone, vanish, confirm("key-1", "key-2")}, node2IsQuiet, model.ActKeysGivenUp},
	} {
		s := playLosing(t, twoTokens(t), c.before...)
		if list := hsmEntries(s); len(list) > 1 {
			t.Errorf("%s: before the last step, the entries are %+v", name, list)
		}

		s = playLosing(t, s, c.last, node2IsQuiet)
		list := hsmEntries(s)
		if len(list) != 2 || s.Keys["payments"]["node2"].Lost != nil {
			t.Fatalf("%s: the entries are %+v", name, list)
		}
		if e := list[1]; e.Act != c.end || e.Alert != "" || e.Slots != model.ListOf("payments") ||
			!strings.Contains(e.Detail, fmt.Sprintf("entry %d ", list[0].Seq)) {
			t.Errorf("%s: the loss ends with %+v", name, e)
		}
	}
}

func TestLossIsLoggedWhenTokenLeaves(t *testing.T) {
	leaves := step{"node2", daemon2, &commands.LeaveSlot{Slot: "payments", Serial: "200"}}
	for name, steps := range map[string][]step{
		"before the loss is logged": {leaves},
		"afterwards":                {node2IsQuiet, leaves},
		"with its node":             {node2IsQuiet, {"node1", anna, &commands.RemoveNode{Node: "node2"}}},
		"for another token":         {node2IsQuiet, {"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("201")}}},
	} {
		list := hsmEntries(playLosing(t, play(t, twoTokens(t), node2Loses("key-1")), steps...))
		if len(list) != 2 || list[0].Act != model.ActKeysGone || list[0].Alert != model.AlertHSM {
			t.Fatalf("%s: the entries are %+v", name, list)
		}
		if e := list[1]; e.Act != model.ActKeysGivenUp || e.Alert != "" || !strings.Contains(e.Detail, fmt.Sprintf("entry %d ", list[0].Seq)) {
			t.Errorf("%s: the loss ends with %+v", name, e)
		}
	}
}

func TestLossEndsWithARestore(t *testing.T) {
	list := hsmEntries(restoreOn(t, play(t, twoTokens(t), node2Loses("key-1"), node2IsQuiet), "node9", "anna"))
	if len(list) != 2 || list[1].Act != model.ActKeysGivenUp {
		t.Errorf("the entries are %+v", list)
	}
}

// A node dies just after it has undone a creation, and is removed much later.
func TestUndoneCreationIsNoLossLater(t *testing.T) {
	creation := &commands.BeginAct{ID: "a", Act: commands.ActKeyCreate, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys}
	s := play(t, twoTokens(t), step{"node2", anna, creation}, node2Gains(testHeld("new")),
		step{"node2", anna, &commands.EndAct{ID: "a", Result: model.Failed}}, node2Loses("new"))
	s = playLate(t, s, step{"node1", anna, &commands.RemoveNode{Node: "node2"}})
	if list := hsmEntries(s); len(list) > 0 {
		t.Errorf("the entries are %+v", list)
	}
}

// The node that has logged the loss leaves, and a linked token still lacks the key.
func TestLossOutlastsItsNode(t *testing.T) {
	node1Loses := step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1"}}}
	linked := play(t, twoTokens(t), step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByDevice}}})
	s := playLosing(t, linked, node1Loses, node2Loses("key-1"), node2IsQuiet, step{"node1", anna, &commands.RemoveNode{Node: "node2"}})
	if list := hsmEntries(s); len(list) != 1 {
		t.Errorf("while the key is missing, the entries are %+v", list)
	}

	s = play(t, s, holdsKey("node1", "key-1"))
	if list := hsmEntries(s); len(list) != 2 || list[1].Act != model.ActKeysBack {
		t.Errorf("with the key back, the entries are %+v", list)
	}
}

func TestExplainedRemovalIsNoLoss(t *testing.T) {
	begin := func(act string) *commands.BeginAct {
		return &commands.BeginAct{ID: "a", Act: act, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys,
			Keys: model.ListOf(model.ActKey{Fingerprint: "key-1"})}
	}
	creation := begin(commands.ActKeyCreate)
	creation.Keys = model.List[model.ActKey]{}
	byDevice := step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByDevice}}}

	for name, steps := range map[string][]step{
		"destroyed":       {{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: testHeld("key-1").Label}}, node2Loses("key-1")},
		"removed":         {{"node2", anna, begin(model.ActKeyRemoveHere)}, node2Loses("key-1")},
		"removed by peer": {byDevice, {"node1", anna, begin(model.ActKeyRemoveHere)}, node2Loses("key-1")},
		"back at once":    {node2Loses("key-1"), node2Gains(testHeld("key-1"))},
		"renamed":         {node2Gains(unverifiedKey("a")), node2Loses(unverifiedKey("a").Fingerprint), node2Gains(unverifiedKey("b"))},
		"not completed": {{"node2", anna, creation}, node2Gains(testHeld("new")),
			{"node2", anna, &commands.EndAct{ID: "a", Result: model.Failed}}, node2Loses("new")},
	} {
		s := play(t, play(t, twoTokens(t), steps...), node2IsQuiet)
		if list := hsmEntries(s); len(list) > 0 || s.Keys["payments"]["node2"].Unlogged != nil {
			t.Errorf("%s: the entries are %+v", name, list)
		}
	}
}

func TestUnrelatedChangeHidesNoLoss(t *testing.T) {
	a := unverifiedKey("a")
	b := unverifiedKey("b")
	creation := &commands.BeginAct{ID: "a", Act: commands.ActKeyCreate, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys}
	for name, steps := range map[string][]step{
		"a new unverified key": {node2Loses("key-1"), node2Gains(a)},
		"one new key for two":  {node2Gains(a, b), node2Loses(a.Fingerprint, b.Fingerprint), node2Gains(unverifiedKey("c"))},
		"a new verified key":   {node2Gains(a), node2Loses(a.Fingerprint), node2Gains(testHeld("new"))},
		"a failed creation":    {{"node2", anna, creation}, {"node2", anna, &commands.EndAct{ID: "a", Result: model.Failed}}, node2Loses("key-1")},
	} {
		s := play(t, play(t, twoTokens(t), steps...), node2IsQuiet)
		if got := alertActs(s); !slices.Equal(got, []string{model.ActKeysGone}) {
			t.Errorf("%s: the alerts are %q", name, got)
		}
	}
}

func TestWipeHasOneAlertWhereDeletionsFollow(t *testing.T) {
	report := func(r commands.ReportKeys) step {
		r.Slot = "zones"
		return step{"node1", daemon1, &r}
	}
	most := deletes("node1", "k1", "k2", "k3", "k4")
	rest := report(commands.ReportKeys{Remove: []string{"k5"}, Wiped: []string{"k5"}})
	quiet := report(commands.ReportKeys{LogLosses: true})
	start := func() *state.State { return zones(t, "k1", "k2", "k3", "k4", "k5") }

	for name, c := range map[string]struct {
		s    *state.State
		want []string
	}{
		"deletions first":         {play(t, start(), most, rest, quiet), []string{model.ActDeleted}},
		"deletions between":       {play(t, start(), rest, most, quiet), []string{model.ActDeleted}},
		"deletions after the end": {play(t, start(), rest, quiet, most), []string{model.NoteTokenErased, model.ActDeleted}},
		"a wipe after the end":    {play(t, start(), most, quiet, rest, quiet), []string{model.ActDeleted, model.NoteTokenErased}},
		"two events":              {play(t, later(t, play(t, start(), most), 40), rest, quiet), []string{model.ActDeleted, model.NoteTokenErased}},
	} {
		if got := alertActs(c.s); !slices.Equal(got, c.want) || len(hsmEntries(c.s)) != 1 {
			t.Errorf("%s: the alerts are %q, and the entries %+v", name, got, hsmEntries(c.s))
		}
	}
}

func TestEachMassDeletionHasItsAlert(t *testing.T) {
	s := play(t, zones(t, "k1", "k2", "k3", "k4", "k5", "k6"), deletes("node1", "k1", "k2", "k3", "k4"))
	quiet := step{"node1", daemon1, &commands.ReportKeys{Slot: "zones", LogLosses: true}}
	rest := deletes("node1", "k5", "k6")
	if got := alertActs(play(t, s, rest)); len(got) != 1 {
		t.Errorf("one deletion in two reports has the alerts %q", got)
	}
	if got := alertActs(play(t, s, quiet, rest)); len(got) != 2 {
		t.Errorf("two deletions have the alerts %q", got)
	}
}

func TestKeysOfErasedTokenRaiseNoSecondAlert(t *testing.T) {
	note := func(act, result string) step {
		return step{"node2", daemon2, &commands.RecordNote{Actor: daemon2, Act: act, Object: "slot/zones", Result: result}}
	}
	erased := note(model.NoteTokenErased, model.Failed)
	works := note(model.NoteTokenWorks, model.Done)
	wipe := step{"node2", daemon2, &commands.ReportKeys{Slot: "zones", Remove: []string{"k1"}, Wiped: []string{"k1"}, LogLosses: true}}

	s := play(t, later(t, play(t, zones(t, "k1"), erased), 40), works, wipe)
	if got := alertActs(s); len(got) != 1 || len(hsmEntries(s)) != 3 {
		t.Errorf("when the token opens again, the entries are %+v", hsmEntries(s))
	}

	s = play(t, later(t, play(t, zones(t, "k1"), erased, works), 40), wipe)
	if got := alertActs(s); len(got) != 2 {
		t.Errorf("after a second wipe, the entries are %+v", hsmEntries(s))
	}
}

// Only one of the nodes that see a token can prove a deletion, and another may report first.
func TestDeletionOnSharedTokenIsNoLoss(t *testing.T) {
	s := play(t, zones(t, "k1", "k2"), step{"node2", daemon2, &commands.ReportKeys{Slot: "zones", Remove: []string{"k1"}}}, deletes("node1", "k1"))
	if keys := s.ProvedLosses("zones", "node2"); len(keys) != 1 {
		t.Errorf("a token of its own has lost %+v", keys)
	}

	slot := s.Slots["zones"]
	slot.Sync.Mode = model.ByDevice // links the tokens as sharing one does
	s.Slots = cow.With(s.Slots, "zones", slot)
	if keys := s.ProvedLosses("zones", "node2"); len(keys) != 0 {
		t.Errorf("a linked token has lost %+v", keys)
	}
}

func TestLossOnLinkedTokensIsOneEntry(t *testing.T) {
	node1 := func(r commands.ReportKeys) step { return step{"node1", daemon1, &r} }
	s := play(t, twoTokens(t), step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByDevice}}},
		node2Loses("key-1"), node1(commands.ReportKeys{Slot: "payments", Remove: []string{"key-1", "key-2"}}), node2Loses("key-2"),
		node2IsQuiet, node1(commands.ReportKeys{Slot: "payments", LogLosses: true}))
	if list := hsmEntries(s); len(list) != 1 || len(list[0].Keys.Items()) != 2 {
		t.Errorf("the entries are %+v", list)
	}
}

// The key is back before the node that has logged its loss has looked at the token.
func TestLossOnLinkedTokensEnds(t *testing.T) {
	s := play(t, twoTokens(t), step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByDevice}}},
		node2Loses("key-1"), step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", LogLosses: true}}, holdsKey("node1", "key-1"))
	if list := hsmEntries(s); len(list) != 1 {
		t.Errorf("after a report of a copy that was never missed, the entries are %+v", list)
	}

	s = play(t, s, node2Gains(testHeld("key-1")))
	if list := hsmEntries(s); len(list) != 2 || list[1].Act != model.ActKeysBack || s.Keys["payments"]["node1"].Lost != nil {
		t.Errorf("the entries are %+v", list)
	}
}

func TestLossEndsWhenTooManyKeysAreAwaited(t *testing.T) {
	s := twoTokens(t)
	inv := s.Keys["payments"]["node2"]
	inv.Lost = map[string]uint64{}
	for i := range model.MaxKeys {
		inv.Lost[fmt.Sprint("earlier-", i)] = 3
	}
	s.Keys = cow.With(s.Keys, "payments", cow.With(s.Keys["payments"], "node2", inv))

	s = play(t, s, node2Loses("key-1"), node2IsQuiet)
	list := hsmEntries(s)
	if len(list) != 2 || list[0].Act != model.ActKeysGivenUp || !strings.Contains(list[0].Detail, "entry 3 ") {
		t.Fatalf("the entries are %+v", list)
	}
	if lost := s.Keys["payments"]["node2"].Lost; len(lost) != 1 || lost["key-1"] != list[1].Seq {
		t.Errorf("%d keys are awaited, and key-1 for entry %d", len(lost), lost["key-1"])
	}
}

func TestFollowedDeletionsHaveOneAlert(t *testing.T) {
	s := play(t, zones(t, "k1", "k2", "k3", "k4", "k5", "k6", "k7"), deletes("node1", "k1", "k2", "k3", "k4"), deletes("node1", "k5"),
		step{"node1", daemon1, &commands.ReportKeys{Slot: "zones", LogLosses: true}})
	if alerts := slices.DeleteFunc(slices.Clone(s.Audit), func(e model.Entry) bool { return e.Alert == "" }); len(alerts) != 1 ||
		alerts[0].Alert != model.AlertLoss {
		t.Errorf("the alerts are %+v", alerts)
	}
}

func TestOlderProtocolHasNoHSMEvents(t *testing.T) {
	s := play(t, speaking(twoTokens(t), 6), node2Loses("key-1"))
	if unlogged := s.Keys["payments"]["node2"].Unlogged; unlogged != nil {
		t.Errorf("the state has %v", unlogged)
	}
}

func TestRepeatedHSMNoteIsOneEntry(t *testing.T) {
	note := func(act, result, detail string) step {
		return step{"node2", daemon2, &commands.RecordNote{Actor: daemon2, Act: act, Object: "slot/payments", Result: result, Detail: detail}}
	}
	gone := note(model.NoteTokenGone, model.Failed, "at noon")
	s := play(t, twoTokens(t), gone, gone, note(model.NoteTokenWorks, model.Done, "at one"), gone, note(model.NoteTokenGone, model.Failed, "at two"))
	var alerts []string
	for _, e := range hsmEntries(s) {
		alerts = append(alerts, e.Alert)
	}
	if !slices.Equal(alerts, []string{model.AlertHSM, "", model.AlertHSM}) {
		t.Errorf("the entries are %+v", hsmEntries(s))
	}
}
