package node

import (
	"crypto/ecdh"
	"crypto/rand"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// TestHolderOfCardsIsOnePersonInAnySpelling: nobody gets two shares by another spelling, and two people are not merged unnoticed.
func TestHolderOfCardsIsOnePersonInAnySpelling(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()
	recoveryCode(t, m)

	ask := func(holder string) card.Asked {
		return need(card.ParseRequest([]byte(need(m.Backups.AskCard(console.Actor, holder))(t).Text)))(t)
	}
	add := func(a card.Asked) (*ecdh.PrivateKey, error) {
		key := need(ecdh.P256().GenerateKey(rand.Reader))(t)
		_, err := m.Backups.AddCard(ctx, console, cardAnswers(t, a.Text(), key))
		return key, err
	}
	refused := func(what string, err error, says string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", what, err, says)
		}
	}

	early := ask("zoë berg")
	zoe := need(add(ask("Zoë Berg")))(t)
	bob := need(add(ask("Bob")))(t)
	_, err := add(early)
	refused("a request from before the first card", err, "registered for Zoë Berg in the meantime")

	if k, err := backups.FindCard(m.State(), "ZOË  berg"); err != nil || k.Check() != checkOf(zoe) {
		t.Errorf("another spelling finds %+v, %v", k, err)
	}
	_, err = backups.FindCard(m.State(), "Zoë")
	refused("a part of a name", err, "no smart card")

	further := ask("zoe\u0308  berg")
	if said := further.FurtherCard(); !strings.Contains(said, "a further card of Zoë Berg, who already has "+checkOf(zoe)) {
		t.Errorf("the request says %q", said)
	}
	spare := need(add(further))(t)
	_, err = backups.FindCard(m.State(), "Zoë Berg")
	refused("the holder of two cards", err, "has several cards")
	refused("two cards of one person", m.Backups.Protect(ctx, console, 2, []string{checkOf(zoe), checkOf(spare)}), "2 of 1 people")

	if err := m.Backups.Protect(ctx, console, 2, []string{checkOf(zoe), "bob"}); err != nil {
		t.Fatal(err)
	}
	second := model.Refuse("card-second-share", "Zoë Berg").Error()
	refused("a second share", m.Backups.SetHolder(ctx, console, "Bob", "zoë berg"), second)
	_, err = m.Custody.Cards.AskHandOver(console.Actor, custody.HandOver{Point: bob.PublicKey().Bytes(), Holder: "ZOË BERG"})
	refused("a second share by a hand-over", err, second)

	// Stored data can have two spellings.
	need(m.Cluster.Apply(ctx, &commands.PutBackupCard{Point: spare.PublicKey().Bytes(), Holder: "bob"}, console))(t)
	refused("two spellings", m.Backups.Protect(ctx, console, 2, []string{checkOf(bob), checkOf(spare)}), "two spellings of one name")
	_, err = backups.FindCard(m.State(), "Bob")
	refused("a name with two spellings", err, "has several cards")
}
