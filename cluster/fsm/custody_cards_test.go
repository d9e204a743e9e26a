package fsm

import (
	"bytes"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// cardSplit is testSplit with each share on the cards that its holder has in s.
func cardSplit(s *state.State, generation, threshold int, holders ...string) model.Split {
	p := testSplit(generation, threshold, holders...)
	p.Cards = true
	for i := range p.Shares {
		share := &p.Shares[i]
		share.Key = ""
		share.Sealed = nil
		for _, k := range s.Custodians[share.Account].Cards {
			share.Cards = append(share.Cards, model.CardShare{Point: k.Point, Sealed: []byte{1}})
		}
	}
	return p
}

func addsCard(name string, n byte) step {
	return step{"node1", as(name), &commands.AddCustodianCard{Account: name, Point: testCard(n)}}
}

// onCards has a slot that 2 of berta, clara and dora open with the cards 1, 2 and 3.
func onCards(t *testing.T) (*state.State, model.Split) {
	t.Helper()
	s := play(t, paidUp(t), addsCard("berta", 1), addsCard("clara", 2), addsCard("dora", 3),
		step{"node1", anna, &commands.PutAccount{Name: "emil", Hash: testHash, Roles: []model.RoleGrant{{Role: model.CryptoUser}}, New: true}},
		step{"node1", anna, &commands.PutAccount{Name: "otto", Hash: testHash, Roles: []model.RoleGrant{{Role: model.Auditor}}, New: true}})
	p := cardSplit(s, 1, 2, "berta", "clara", "dora")
	return play(t, s, step{"node1", anna, &commands.PutSplit{Slot: "payments", Split: p}},
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("100", 1)}}), p
}

func spareOf(name string, card, beside byte, p model.Split) step {
	return step{"node1", as(name), &commands.AddCustodianCard{
		Account: name,
		Point:   testCard(card),
		Beside:  testCard(beside),
		Copies:  []model.CopiedShare{{Slot: "payments", Split: p.ID, Sealed: []byte{2}}},
	}}
}

func wantCards(t *testing.T, s *state.State, live int, stray ...byte) {
	t.Helper()
	p, _ := s.Slots["payments"].Newest()
	var want []string
	for _, n := range stray {
		want = append(want, model.CardCheck(testCard(n)))
	}

	slices.Sort(want)
	if got := s.StrayCards(p); s.Live("payments", p) != live || !slices.Equal(got, want) {
		t.Errorf("%d custodians can give a share, want %d; stray cards %v, want %v", s.Live("payments", p), live, got, want)
	}

	var snapshot bytes.Buffer
	if err := state.WriteSnapshot(s, &snapshot); err != nil {
		t.Fatal(err)
	}
	if again, err := state.ReadSnapshot(&snapshot); err != nil || again.Hash() != s.Hash() {
		t.Errorf("the state does not survive a snapshot: %v", err)
	}
}

func TestCardsRefused(t *testing.T) {
	s, p := onCards(t)
	early := cardSplit(s, 2, 2, "berta", "clara")
	s = play(t, s, addsCard("anna", 8), spareOf("berta", 4, 1, p), step{"node1", as("dora"), &commands.RemoveCustodianCard{Account: "dora", Point: testCard(3)}})
	handOver := func(card byte, to string) step {
		return step{"node1", anna, &commands.HandOverCard{Point: testCard(card), From: s.CardCustodian(testCard(card)), Account: to}}
	}

	relaxed := cardSplit(s, 1, 2, "berta", "clara")
	foreign := cardSplit(s, 2, 2, "berta", "clara")
	relaxed.Cards = false
	foreign.Shares[0].Cards[1].Point = testCard(9)
	before := s.Hash()

	for name, c := range map[string]struct {
		step
		reason string
	}{
		"a card for somebody else":        {step{"node1", anna, &commands.AddCustodianCard{Account: "emil", Point: testCard(9)}}, "not-own"},
		"another's card":                  {addsCard("emil", 2), "card-registered"},
		"another's lost card":             {addsCard("emil", 3), "card-of-another"},
		"a second card without the first": {addsCard("clara", 9), "custodian-cards-changed"},
		"a second card beside another's":  {spareOf("clara", 9, 1, p), "custodian-cards-changed"},
		"a spare without the shares": {step{"node1", as("clara"), &commands.AddCustodianCard{Account: "clara", Point: testCard(9), Beside: testCard(2)}},
			"custodian-cards-changed"},
		"a spare with an old share":            {spareOf("clara", 9, 2, model.Split{ID: "split-0"}), "custodian-cards-changed"},
		"removing another's card":              {step{"node1", as("clara"), &commands.RemoveCustodianCard{Account: "berta", Point: testCard(1)}}, "no-role"},
		"a hand-over by its holder":            {step{"node1", as("clara"), &commands.HandOverCard{Point: testCard(2), Account: "emil"}}, "no-role"},
		"a hand-over to somebody with a card":  {handOver(2, "berta"), "card-has-holder"},
		"a hand-over to another custodian":     {handOver(2, "dora"), "card-two-shares"},
		"a hand-over to an auditor":            {handOver(2, "otto"), "no-role"},
		"a hand-over of a card without shares": {handOver(8, "emil"), "card-without-shares"},
		"a split from before the spare":        {step{"node1", anna, &commands.PutSplit{Slot: "payments", Base: p.ID, Split: early}}, "custodian-cards-changed"},
		"a hand-over of an unknown card":       {handOver(9, "emil"), "no-card"},
		"passphrases for the same code":        {step{"node1", anna, &commands.PutSplit{Slot: "payments", Base: p.ID, Split: relaxed}}, "cards-need-new-code"},
		"a share for an unregistered card":     {step{"node1", anna, &commands.PutSplit{Slot: "payments", Base: p.ID, Split: foreign}}, "custodian-cards-changed"},
		"the role of a needed custodian": {step{"node1", anna,
			&commands.PutAccount{Name: "clara", Roles: []model.RoleGrant{{Role: model.Auditor}}}}, "loss-of-custodians"},
	} {
		if _, err := try(t, s, c.step); err == nil || model.AsError(err).Reason != c.reason {
			t.Errorf("%s: %v, want %s", name, err, c.reason)
		}
	}

	if s.Hash() != before {
		t.Error("a refused command has changed the state")
	}
}

func TestSplitsForCards(t *testing.T) {
	s, _ := onCards(t)
	edit := func(f func(*model.Split), holders ...string) error {
		p := cardSplit(s, 2, 1, holders...)
		f(&p)
		return (&commands.PutSplit{Slot: "payments", Split: p}).Validate()
	}

	if err := edit(func(*model.Split) {}, "berta"); err != nil {
		t.Errorf("one person with a card: %v", err)
	}

	for name, err := range map[string]error{
		"one person without the requirement": edit(func(p *model.Split) { p.Cards = false }, "berta"),
		"nobody needed":                      edit(func(p *model.Split) { p.Threshold = 0 }, "berta"),
		"a passphrase among required cards":  edit(func(p *model.Split) { p.Shares[0] = testSplit(2, 2, "anna").Shares[0] }, "anna", "berta"),
		"a share for both": edit(func(p *model.Split) {
			p.Shares[0].Key = "key-berta"
			p.Shares[0].Sealed = []byte{1}
		}, "berta"),
	} {
		if !isCode(err, model.Invalid) {
			t.Errorf("%s: %v", name, err)
		}
	}

	slot := s.Slots["payments"]
	if !slot.RequiresCards(slot.Seats["node1"]) || slot.RequiresCards(slot.Seats["node2"]) {
		t.Error("only the token of node1 has the code of the cards")
	}
}

// A lost card stops counting at once, and is reported until no token has its code.
func TestLostCard(t *testing.T) {
	s, p := onCards(t)
	loses := func(name string, card byte) step {
		return step{"node1", anna, &commands.RemoveCustodianCard{Account: name, Point: testCard(card)}}
	}

	s = play(t, s, step{"node1", anna, &commands.PutBackupCard{Point: testCard(1), Holder: "Berta"}}, spareOf("berta", 4, 1, p), loses("berta", 1))
	if !s.Backup.Cards.Known[0].Lost {
		t.Error("for backups, the card is not marked as lost")
	}

	wantCards(t, s, 3, 1)
	s = playLosing(t, s, loses("clara", 2), loses("dora", 3))
	wantCards(t, s, 1, 1, 2, 3)
	s = play(t, s, addsCard("clara", 2), addsCard("dora", 5)) // found, and replaced
	wantCards(t, s, 2, 1, 3)
	same := cardSplit(s, 1, 2, "berta", "clara", "dora")
	same.ID = "the-same-code"
	s = play(t, s, step{"node1", anna, &commands.PutSplit{Slot: "payments", Base: p.ID, Split: same}})
	wantCards(t, s, 3, 1, 3)
	s = play(t, s, step{"node1", anna, &commands.PutSplit{Slot: "payments", Base: same.ID, Split: cardSplit(s, 2, 2, "berta", "clara", "dora")}})
	wantCards(t, s, 3)
}

func TestHandOverCard(t *testing.T) {
	s, p := onCards(t)
	s = play(t, s, spareOf("berta", 4, 1, p), step{"node1", anna, &commands.PutBackupCard{Point: testCard(1), Holder: "Berta"}})
	if err := Refuses(s, &commands.HandOverCard{Point: testCard(1), From: "berta", Account: "emil"}, anna, "node1"); err == nil ||
		model.AsError(err).Reason != "card-for-backups" {
		t.Errorf("without its new holder for backups: %v", err)
	}

	s = play(t, s, step{"node1", anna, &commands.HandOverCard{Point: testCard(1), From: "berta", Account: "emil", Holder: "Emil"}})
	wantCards(t, s, 3, 4)
	p, _ = s.Slots["payments"].Newest()
	if !slices.Equal(p.Holders(), []string{"clara", "dora", "emil"}) || s.Backup.Cards.Known[0].Holder != "Emil" || s.Holds("payments", "berta", p) == nil {
		t.Errorf("custodians %v, holder for backups %s", p.Holders(), s.Backup.Cards.Known[0].Holder)
	}
	if _, err := try(t, s, step{"node1", anna, &commands.HandOverCard{Point: testCard(4), From: "berta", Account: "anna"}}); err == nil ||
		model.AsError(err).Reason != "card-is-a-copy" {
		t.Errorf("the spare goes to a third person: %v", err)
	}

	// The card of somebody who has left.
	s = play(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "dora"}})
	wantCards(t, s, 2, 3, 4)
	guarded := play(t, s, step{"node1", anna, &commands.SetPolicy{Act: model.ActCustodyPut, Needs: 1, Role: model.Auditor}})
	successor := step{"node1", anna, &commands.HandOverCard{Point: testCard(3), Account: "anna"}}
	_, err := try(t, guarded, successor)
	wantCode(t, err, model.NeedsApproval)
	wantCards(t, play(t, s, successor), 3, 4)
}

// A new account with the name of a removed one is another person.
func TestNamesakeGetsNoCardWithoutTheApprovalOfAHandOver(t *testing.T) {
	s, _ := onCards(t)
	s = play(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "dora"}}, person("dora", model.RoleGrant{Role: model.CryptoUser}))
	wantCards(t, s, 2, 3)

	s = play(t, s, step{"node1", anna, &commands.SetPolicy{Act: model.ActCustodyPut, Needs: 1, Role: model.Auditor}})
	inherits := addsCard("dora", 3)
	_, err := try(t, s, inherits)
	wantCode(t, err, model.NeedsApproval)
	wantCards(t, play(t, s, addsCard("dora", 9)), 2, 3)

	approval := approves("otto", "a", "node1", inherits.actor, inherits.cmd)
	approval.node = "node1"
	wantCards(t, play(t, s, asks("a", "node1", inherits.actor, inherits.cmd), approval), 3)

	// The account that had a card gets it back alone.
	s = playLosing(t, s, step{"node1", as("clara"), &commands.RemoveCustodianCard{Account: "clara", Point: testCard(2)}})
	wantCards(t, play(t, s, addsCard("clara", 2)), 2, 3)
}

// cardsAll sets the fields about custodians' cards.
func cardsAll(s *state.State) {
	addCard(s, "frida", model.CustodianCard{Point: testCard(7), Added: epoch, Software: true})
	markLost(s, s.Backup.Cards.Known[0].Point, true)
	slot := s.Slots["payments"]
	p := cardSplit(s, 2, 1, "frida")
	p.Stray = []string{model.CardCheck(testCard(8))}
	slot.Custody = append(slices.Clip(slot.Custody), p)
	s.Slots = cow.With(s.Slots, "payments", slot)
}
