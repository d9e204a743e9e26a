package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// taking is the act by which a key of slot "payments" is taken into escrow for master-1.
func taking(id, key string) *commands.BeginAct {
	return &commands.BeginAct{
		ID:         id,
		Act:        commands.ActEscrowTake,
		Object:     "slot/payments",
		Slot:       "payments",
		Permission: model.MayManageKeys,
		Keys:       model.ListOf(model.ActKey{Fingerprint: key, Label: key}),
		Escrow:     "master-1",
	}
}

// escrowAll sets the fields of escrow that history leaves empty.
func escrowAll(s *state.State) {
	e := s.Escrow.Keys["key-2"]
	e.Checks = map[string]model.EscrowCheck{"node2": {Time: epoch, Problem: "it does not open"}}
	s.Escrow.Keys = cow.With(s.Escrow.Keys, "key-2", e)
	s.Escrow.Replacements = map[string]model.Escrowed{"key-2": e}
	s.Acts = cow.With(s.Acts, "act-take", model.Act{ID: "act-take", Master: "master-1", Escrows: "key-2"})
	s.Escrow.Masters = cow.With(s.Escrow.Masters, "master-rsa", model.MasterKey{Slot: "vault", RSA: []byte("public")})
}

// A copy is listed only by an act that has passed the policies for this key, slot and master escrow key, and only once.
func TestCopyNeedsItsAct(t *testing.T) {
	s := ruled(t, escrowHistory()[:4]...)
	s.Policies = nil
	changed := func(change func(*commands.BeginAct)) step {
		c := taking("act-9", "key-1")
		change(c)
		return step{"node1", anna, c}
	}

	put := func(key string) step { return step{"node1", anna, testEscrowed(key, "master-1")} }
	take := changed(func(*commands.BeginAct) {})
	create := changed(func(c *commands.BeginAct) {
		c.Act = commands.ActKeyCreate
		c.Keys = model.List[model.ActKey]{}
	})

	appears := step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-new")}}}
	for name, c := range map[string]struct {
		before []step
		key    string
		listed bool
	}{
		"its act":                      {[]step{take}, "key-1", true},
		"an import":                    {[]step{changed(func(c *commands.BeginAct) { c.Act = commands.ActKeyImport })}, "key-1", true},
		"a new key":                    {[]step{create}, "key-new", true},
		"a new key that was seen":      {[]step{create, appears}, "key-new", true},
		"no act":                       {nil, "key-1", false},
		"another key":                  {[]step{take}, "key-2", false},
		"a second copy":                {[]step{take, put("key-1")}, "key-1", false},
		"a second new key":             {[]step{create, put("key-new")}, "key-newer", false},
		"an old key as a new one":      {[]step{appears, create}, "key-new", false},
		"an act that has ended":        {[]step{take, {"node1", anna, &commands.EndAct{ID: "act-9", Result: model.Done}}}, "key-1", false},
		"an act of another node":       {[]step{{"node2", anna, take.cmd}}, "key-1", false},
		"an act of another person":     {[]step{{"node1", console, take.cmd}}, "key-1", false},
		"an act that is only recorded": {[]step{{"node1", daemon1, &commands.RecordAct{Actor: anna, Begin: taking("act-9", "key-1")}}}, "key-1", false},
		"an act without escrow":        {[]step{changed(func(c *commands.BeginAct) { c.Escrow = "" })}, "key-1", false},
		"an act without a key":         {[]step{changed(func(c *commands.BeginAct) { c.Keys = model.List[model.ActKey]{} })}, "key-new", false},
		"an act of another name":       {[]step{changed(func(c *commands.BeginAct) { c.Act = "slot.test" })}, "key-1", false},
		"another master escrow key":    {[]step{changed(func(c *commands.BeginAct) { c.Escrow = "master-2" })}, "key-1", false},
		"an act for another slot":      {[]step{changed(func(c *commands.BeginAct) { c.Slot = "vault" })}, "key-1", false},
	} {
		_, err := try(t, play(t, s, c.before...), put(c.key))
		if (c.listed && err != nil) || (!c.listed && (err == nil || model.AsError(err).Reason != "escrow-without-action")) {
			t.Errorf("%s: %v", name, err)
		}
	}

	ca := testHeld("key-1")
	ca.Use = model.UseCA
	boasting := testEscrowed("key-1", "master-1")
	boasting.Escrowed.Checks = map[string]model.EscrowCheck{"node2": {Time: epoch}}
	listed := play(t, s, step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{ca}}}, take, step{"node1", anna, boasting})
	if e := listed.Escrow.Keys["key-1"]; listed.EscrowVerdict(e) != model.EscrowUnverified || e.Use != model.UseCA {
		t.Errorf("a CA key that is listed as verified and for other purposes: %+v", e)
	}

	older := s.Nodes["node3"]
	older.Protocol = 3
	mixed := *s
	mixed.Nodes = cow.With(s.Nodes, "node3", older)
	if act := play(t, &mixed, put("key-2"), take).Acts["act-9"]; act.Master != "" || act.Escrows != "" {
		t.Errorf("protocol 3 records %+v", act)
	}
}

// Each case lists the steps of nodes, under a policy on destroying keys. "1 lists a" has node1 list the copy a of key-2; "2 passes a"
// and "2 fails a" are reports; "3 holds" and "3 loses" are about the master escrow key. "!" marks what is refused.
func TestVerifiedCopies(t *testing.T) {
	base := ruled(t, append(escrowHistory()[:4],
		step{"node1", anna, &commands.PutSeat{Slot: "vault", Seat: testSeat("180")}}, step{"node3", anna, &commands.PutSeat{Slot: "vault", Seat: testSeat("380")}},
		step{"node2", anna, &commands.AddMaster{Key: "master-2", Slot: "vault", Label: "master-2", Public: masterPoint}})...)

	base.Policies = map[string]model.Policy{model.ActKeyDestroy: {Act: model.ActKeyDestroy, Needs: 1, Role: model.Auditor}}
	for name, c := range map[string]struct {
		story   string
		kept    string
		verdict model.EscrowVerdict
		waiting string // the replacement
		trail   string
	}{
		"just listed":                  {"1 lists a", "a", model.EscrowUnverified, "", ""},
		"another node's word":          {"1 lists a, 2 passes a, 2 passes a, !1 lists b", "a", model.EscrowVerified, "", "done"},
		"no master escrow key":         {"1 lists a, 1 passes a, 3 passes a, 3 fails a", "a", model.EscrowUnverified, "", ""},
		"a token that waits":           {"3 holds, 3 waits, 2 lists a, 2 passes a, 3 fails a", "a", model.EscrowSelfVerified, "", "done"},
		"its own word, alone":          {"2 lists a, 2 passes a, 2 fails a, !2 lists b", "a", model.EscrowSelfVerified, "", "done"},
		"its own word, not alone":      {"1 holds, 1 lists a, 1 passes a, !1 lists b", "a", model.EscrowUnverified, "", ""},
		"another node gets the key":    {"2 lists a, 2 passes a, 3 holds", "a", model.EscrowUnverified, "", "done"},
		"its own word against another": {"1 holds, 1 lists a, 1 passes a, 2 fails a, 2 fails a", "a", model.EscrowFailed, "", "failed"},
		"a failure outlasts the key":   {"1 holds, 1 lists a, 1 passes a, 2 fails a, 2 loses", "a", model.EscrowFailed, "", "failed"},
		"a failure taken back":         {"1 lists a, 2 fails a, 2 passes a, 2 fails a", "a", model.EscrowVerified, "", "failed done"},
		"failed everywhere":            {"1 lists a, 2 fails a, 2 lists b, 2 passes b", "b", model.EscrowSelfVerified, "", "failed done"},
		"a word on the copy before":    {"1 lists a, 2 fails a, 1 lists b, 2 passes a", "b", model.EscrowUnverified, "", "failed"},
		"a lie about a verified copy":  {"3 holds, 1 lists a, 2 passes a, 3 fails a, 2 fails a, !1 lists b", "a", model.EscrowVerified, "", "done"},
		"a lie before the truth": {"1 holds, 3 holds, 2 lists a, 1 fails a, 1 lists b, 1 passes b, 3 passes a", "a",
			model.EscrowVerified, "", "failed done done"},
		"a lie about the only word": {"2 lists a, 2 passes a, 1 holds, 1 fails a, 1 lists b, 1 passes b, 2 loses, 1 passes b", "a",
			model.EscrowFailed, "b", "done failed"},
		"a replacement that fails": {"1 holds, 2 lists a, 2 passes a, 1 fails a, 1 lists b, 1 passes b, 2 fails b", "a", model.EscrowFailed, "b", "failed failed"},
		"a replacement that is good": {"1 holds, 3 holds, 1 lists a, 1 passes a, 2 fails a, 2 lists b, 2 passes b, 3 passes b", "b", model.EscrowVerified,
			"", "failed done done"},
		"the last node agrees":          {"3 holds, 1 lists a, 2 fails a, 2 lists b, 3 fails a", "b", model.EscrowUnverified, "", "failed failed done"},
		"a lie, and another master key": {"3 holds, 1 lists a, 3 fails a, 3 switches, !1 lists b", "a", model.EscrowFailed, "", "failed"},
	} {
		s := base
		copies := map[string]model.Escrowed{}
		for i, line := range strings.Split(c.story, ", ") {
			line, refused := strings.CutPrefix(line, "!")
			words := strings.Fields(line)
			node := "node" + words[0]

			which := words[len(words)-1]
			st := step{node: node, actor: model.Actor{Kind: model.ByNode, Name: node}}
			switch words[1] {
			case "holds":
				st.cmd = &commands.ReportKeys{Slot: "vault", Put: []model.Held{testHeld("master-1")}}
			case "loses":
				st.cmd = &commands.ReportKeys{Slot: "vault", Remove: []string{"master-1"}}
			case "switches":
				st.actor = anna
				st.cmd = &commands.ActivateMaster{Key: "master-2"}
			case "waits":
				next := *s
				slot := s.Slots["vault"]
				seat := slot.Seats[node]
				seat.Waits = true
				slot.Seats = cow.With(slot.Seats, node, seat)
				next.Slots = cow.With(s.Slots, "vault", slot)
				s = &next
				continue
			case "lists":
				act := taking(fmt.Sprint("act-take-", i), "key-2")
				put := testEscrowed("key-2", s.Escrow.ActiveMaster())
				act.Escrow = put.Escrowed.Master
				put.Escrowed.Use = model.UseCA
				put.Escrowed.SHA256 = fmt.Sprintf("%x", sha256.Sum256([]byte(which)))
				put.Escrowed.Node = node
				put.Escrowed.Wrapped = []byte(which)
				s = play(t, s, step{node, anna, act})
				copies[which] = put.Escrowed
				st.actor = anna
				st.cmd = put
			case "passes":
				st.cmd = &commands.ReportEscrowed{Results: []model.EscrowResult{{Key: "key-2", Copy: copies[which].Digest()}}}
			case "fails":
				st.cmd = &commands.ReportEscrowed{Results: []model.EscrowResult{{Key: "key-2", Copy: copies[which].Digest(), Problem: "it does not open"}}}
			}

			before := s.Hash()
			next, err := try(t, s, st)
			if refused != (err != nil) || (refused && model.AsError(err).Reason != "escrow-guarded") || s.Hash() != before {
				t.Fatalf("%s: %s: %v", name, line, err)
			}
			s = next
		}

		var trail []string
		for _, e := range s.Audit {
			if e.Act == commands.ActEscrowVerify {
				trail = append(trail, e.Result)
				if (e.Alert == model.AlertEscrow) != (e.Result == model.Failed) {
					t.Errorf("%s: %+v", name, e)
				}
			}
		}

		e := s.Escrow.Keys["key-2"]
		got := []string{string(e.Wrapped), string(s.EscrowVerdict(e)), string(s.Escrow.Replacements["key-2"].Wrapped), strings.Join(trail, " ")}
		if want := []string{c.kept, string(c.verdict), c.waiting, c.trail}; !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
		if dropped := unruled(t, s, step{"node1", anna, &commands.DropEscrowed{Key: "key-2", Label: "key-2"}}); dropped.Escrow.Replacements != nil {
			t.Errorf("%s: a replacement outlasts the escrow of its key", name)
		}
	}
}

// A report on many copies leaves one entry for those that pass and one for those that fail.
func TestManyCopiesVerified(t *testing.T) {
	s := ruled(t, escrowHistory()[:4]...)
	report := new(commands.ReportEscrowed)
	for i, problem := range []string{"", "it does not open", "", "it does not open", ""} {
		key := fmt.Sprint("key-", i)
		s = play(t, s, step{"node1", anna, taking("act-"+key, key)}, step{"node1", anna, testEscrowed(key, "master-1")})
		report.Results = append(report.Results, model.EscrowResult{Key: key, Copy: s.Escrow.Keys[key].Digest(), Problem: problem})
	}

	var got []string
	for _, e := range play(t, s, step{"node2", daemon2, report}, step{"node2", daemon2, report}).Audit[len(s.Audit):] {
		got = append(got, e.Result+" "+e.Detail)
	}

	if want := []string{"done 3 keys: key-0, key-2, key-4", "failed 2 keys: key-1, key-3"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
