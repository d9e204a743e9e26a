package fsm

import (
	"bytes"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// testCard is the public key of a card.
func testCard(n byte) []byte { return append([]byte{4}, bytes.Repeat([]byte{n}, 64)...) }

// TestBackupCards chooses cards for backups. The protection never becomes weaker: not by other cards, and not by another code.
func TestBackupCards(t *testing.T) {
	s := play(t, new(state.State), founding()...)
	protect := func(need int, replaces string, cards ...byte) step {
		c := &commands.ProtectBackups{Need: need, Lock: []byte("lock"), Replaces: replaces}
		for _, n := range cards {
			c.Cards = append(c.Cards, testCard(n))
		}
		return step{"node1", anna, c}
	}

	for n, holder := range []string{"Anna", "Bob", "Carla", "Anna"} {
		s = play(t, s, step{"node1", anna, &commands.PutBackupCard{Point: testCard(byte(n)), Holder: holder}})
	}

	if _, err := try(t, s, protect(2, "", 0, 1, 2)); !isCode(err, model.Conflict) {
		t.Errorf("without a recovery code: %v", err)
	}

	s = play(t, s, step{"node1", anna, testRecoveryCode("one", "")}, protect(2, "", 1, 0, 2))
	cards := s.Backup.Cards
	if cards.Need != 2 || cards.Known[0].Share != 2 || cards.Known[1].Share != 1 || cards.Known[3].Share != 0 || s.Backup.Code.Lock != nil {
		t.Errorf("the cards are %+v", cards)
	}

	now := cards.Digest()
	for name, c := range map[string]struct {
		do   step
		want model.Code
	}{
		"fewer cards needed":       {protect(1, now, 0, 1, 2), model.Invalid},
		"a card twice":             {protect(2, now, 0, 0, 1), model.Invalid},
		"two cards of one person":  {protect(2, now, 0, 3), model.Invalid},
		"a card that nobody knows": {protect(2, now, 0, 9, 1), model.NotFound},
		"as if there were none":    {protect(2, "", 0, 1), model.Changed},
		"removing one in use":      {step{"node1", anna, &commands.RemoveBackupCard{Point: testCard(1)}}, model.Conflict},
	} {
		if _, err := try(t, s, c.do); !isCode(err, c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}

	s = play(t, s, step{"node1", anna, testRecoveryCode("two", "one")})
	if s.Backup.Code.Lock != nil || s.Backup.Cards.Need != 2 {
		t.Error("after another recovery code, that one alone opens the keys in backups")
	}

	s = play(t, s, protect(2, now, 0, 3, 1))
	if k := s.Backup.Cards.Known; k[0].Share != 1 || k[3].Share != 1 || k[1].Share != 2 {
		t.Errorf("a copy counts as another card: %+v", k)
	}

	s = play(t, s, protect(2, now, 0, 1), step{"node1", anna, &commands.RemoveBackupCard{Point: testCard(2)}})
	if len(s.Backup.Cards.Known) != 3 {
		t.Errorf("the lost card is still known: %+v", s.Backup.Cards)
	}
}

// withCards has a recovery code, and a card of each of Anna, Bob and Carla.
func withCards(t *testing.T) *state.State {
	t.Helper()
	return play(t, threeNodes(t), backupHistory()[:4]...)
}

// twoOfThree chooses those cards.
func twoOfThree(lock string) *commands.ProtectBackups {
	return &commands.ProtectBackups{Need: 2, Cards: [][]byte{testCard(1), testCard(2), testCard(3)}, Holders: []string{"Anna", "Bob", "Carla"}, Lock: []byte(lock)}
}

// The lock has a share for each holder that a card had when it was created. Holders that change afterwards must not make two shares
// look like copies of one.
func TestCardsKeepTheirHolders(t *testing.T) {
	choose := twoOfThree("lock")
	toAnna := step{"node1", anna, &commands.PutBackupCard{Point: testCard(2), Holder: "Anna"}}
	s := play(t, withCards(t), step{"node1", anna, &commands.SetPolicy{Act: model.ActBackupCards, Needs: 1, Role: model.Auditor}},
		asks("a", "node1", anna, choose))
	if detail := s.Approvals["a"].Detail; !strings.Contains(detail, model.CardCheck(testCard(2))+` of "Bob"`) {
		t.Errorf("approvers read %q", detail)
	}
	approve := approves("vera", "a", "node1", anna, choose)
	if next := play(t, s, toAnna, approve); next.Backup.Cards.Need > 0 || next.Approvals["a"].State != model.ApprovalFailed {
		t.Errorf("Anna opens the keys alone, with cards that are shown as copies: %+v", next.Backup.Cards.Known)
	}

	s = play(t, s, approve)
	if _, err := try(t, s, toAnna); !isCode(err, model.Conflict) {
		t.Errorf("Anna gets a second share: %v", err)
	}
	play(t, s, step{"node1", anna, &commands.PutBackupCard{Point: testCard(2), Holder: "Dora"}},
		step{"node1", anna, &commands.PutBackupCard{Point: testCard(4), Holder: "Anna"}})
	play(t, speaking(s, 3), toAnna) // as older programs decide
}

// Each try creates another lock. Only the last request can be approved.
func TestCardsAskedAgain(t *testing.T) {
	s := play(t, withCards(t), step{"node1", anna, &commands.SetPolicy{Act: model.ActBackupCards, Needs: 1, Role: model.Auditor}},
		asks("a", "node1", anna, twoOfThree("one")), asks("b", "node1", anna, twoOfThree("two")))
	if a, b := s.Approvals["a"].State, s.Approvals["b"].State; a != model.ApprovalWithdrawn || b != model.ApprovalWaiting {
		t.Errorf("the first request is %s, the second %s", a, b)
	}
}

// An earlier backup counts, also for the loss rule, while the current recovery code and cards open it.
func TestEarlierBackupsCount(t *testing.T) {
	s := play(t, twoCopies(t), append(backsUpRoot("node1", false), reportsGone("node1"), reportsGone("node2"))...)
	for n, holder := range []string{"Anna", "Bob", "Anna", "Carla"} {
		s = play(t, s, step{"node1", anna, &commands.PutBackupCard{Point: testCard(byte(n)), Holder: holder}})
	}

	for _, c := range []struct {
		cards []byte
		open  int
	}{{[]byte{0, 1}, 1}, {[]byte{0, 1, 2}, 2}, {[]byte{1, 2}, 2}, {[]byte{0, 2, 3}, 1}} {
		cmd := &commands.ProtectBackups{Need: 2, Lock: c.cards, Replaces: s.Backup.Cards.Digest()}
		for _, n := range c.cards {
			cmd.Cards = append(cmd.Cards, testCard(n))
		}
		if s = play(t, s, step{"node1", anna, cmd}); len(s.Backup.StillOpen()) != c.open {
			t.Errorf("the cards %v open %v, want %d", c.cards, s.Backup.StillOpen(), c.open)
		}
	}

	if _, err := try(t, s, step{"node1", anna, testRecoveryCode("second", "first")}); model.LossID(err) == "" {
		t.Errorf("replacing the code of the last backup: %v", err)
	}
}
