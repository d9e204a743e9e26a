package node

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
)

func checkOf(k *ecdh.PrivateKey) string { return model.CardCheck(k.PublicKey().Bytes()) }

// spareCardOf registers a spare for a card, and returns it with its file.
func spareCardOf(t *testing.T, m *Member, key *ecdh.PrivateKey, locks ...[]byte) (*ecdh.PrivateKey, []byte) {
	t.Helper()
	ctx := t.Context()
	spareKey := need(ecdh.P384().GenerateKey(rand.Reader))(t)
	original := need(backups.FindCard(m.State(), checkOf(key)))(t)
	asked := need(m.Backups.AskCard(console.Actor, original.Holder))(t)
	spare := need(m.Backups.RegisterSpare(ctx, console, cardAnswers(t, asked.Text, spareKey), original))(t)
	asked = need(m.Backups.AskCopy(ctx, console, original, spare, locks...))(t)
	need(m.Backups.CopyCard(ctx, console, cardAnswers(t, asked.Text, key)))(t)

	_, file, err := m.Backups.SpareFile(console.Actor, spare.Check())
	if err != nil {
		t.Fatal(err)
	}
	return spareKey, file
}

func giveCards(t *testing.T, m *Member, r restore.Opened, keys ...*ecdh.PrivateKey) {
	t.Helper()
	for _, key := range keys {
		r = need(m.Restores.GiveCard(t.Context(), console, r.ID, cardAnswers(t, r.Cards.Text, key)))(t)
	}
	if r.Cards.Missing > 0 {
		t.Fatalf("cards are missing: %+v", r.Cards)
	}
}

// TestSpareCardOpensOlderBackups: a spare opens a key domain and the backups of two backup keys, until it is removed.
func TestSpareCardOpensOlderBackups(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()
	code := recoveryCode(t, m)
	newDomain(t, m)
	newSlot(t, []*Member{m}, "demo", model.Generated)
	newKey(t, m, "demo", ecKey("ca"))
	cards := requireCards(t, m)
	anna := cards[0]
	bob := cards[1]
	hold(t, m, domains.Relock, code)

	choose := func(names ...string) {
		t.Helper()
		if err := m.Backups.Protect(ctx, console, 2, names); err != nil {
			t.Fatal(err)
		}
	}

	openWith := func(file []byte, spareCards ...spares.File) (restore.Opened, error) {
		return m.Restores.Open(ctx, console, bytes.NewReader(file), int64(len(file)), []byte(code), spareCards, "demo")
	}

	choose("Anna", "Bob") // the domain keeps the first backup key
	downloadedOnly := backupOf(t, m)
	choose("Anna", "Bob")
	last := backupOf(t, m)
	spare, file := spareCardOf(t, m, anna, need(backup.Peek(bytes.NewReader(downloadedOnly), int64(len(downloadedOnly))))(t).Lock)

	giveCards(t, m, need(openWith(downloadedOnly))(t), spare, bob)
	r := need(openWith(last))(t)
	need(m.Restores.GiveCard(ctx, console, r.ID, cardAnswers(t, r.Cards.Text, spare)))(t)
	if _, err := m.Restores.GiveCard(ctx, console, r.ID, cardAnswers(t, r.Cards.Text, anna)); !acts.IsRefusal(err) {
		t.Fatalf("the original after its spare: %v", err)
	}
	giveCards(t, m, r, bob)

	giveCards(t, m, *hold(t, m, domains.Relock, code).Cards, spare, bob)
	if !m.State().Slots[vault].Domain.Opens(m.State().Backup) {
		t.Error("the domain was not relocked")
	}

	choose(checkOf(spare), "Bob") // the original is lost
	giveCards(t, m, need(openWith(last))(t), bob, spare)

	choose(checkOf(anna), "Bob")
	if r := need(openWith(last))(t); r.Cards.Cards[0].Spares != "" {
		t.Errorf("the removed spare is asked for: %+v", r.Cards)
	}

	removed := need(spares.Parse(file))(t)
	if _, err := openWith(last, removed); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "was removed") {
		t.Errorf("the file of the removed spare: %v", err)
	}
	if left := spares.In(m.State().Backup.Cards.Lock); len(left) > 0 {
		t.Errorf("new backups have %d shares for the removed spare", len(left))
	}
}

// TestSpareCardAfterTheLossOfAll: only a backup from before the spare is left, and the file that was kept with the card. Forged files
// block neither the spare nor Bob.
func TestSpareCardAfterTheLossOfAll(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()
	newSlot(t, []*Member{m}, "demo", model.Generated)
	newKey(t, m, "demo", ecKey("ca"))
	if err := m.Keys.Look(ctx, "demo"); err != nil {
		t.Fatal(err)
	}

	_, code := saved(t, m)
	need(m.Cluster.Apply(ctx, &commands.RemoveAccount{Name: "olga"}, console))(t) // with two officers, cards need approval
	cards := requireCards(t, m)
	older := backupOf(t, m)
	spare, file := spareCardOf(t, m, cards[0])
	stopAll(m)

	n := open(t, testConfig(t, t.TempDir(), "node1"))
	flow := n.RestoreFlow()
	for _, forge := range []func(*spares.Share){
		func(s *spares.Share) { s.Wrapped[0]++ },
		func(s *spares.Share) { s.Number = 1 },
		func(s *spares.Share) {
			s.Point = cards[1].PublicKey().Bytes()
			s.Ephemeral = s.Point
		},
	} {
		forged := need(spares.Parse(file))(t)
		forge(&forged.Shares[0])
		need(flow.Add(console.Actor, "", bytes.NewReader(need(forged.Encode())(t))))(t)
	}

	need(flow.Add(console.Actor, "", bytes.NewReader(older)))(t)
	need(flow.Add(console.Actor, "", bytes.NewReader(file)))(t)
	if err := flow.Unlock(console.Actor, []byte(code)); err != nil {
		t.Fatal(err)
	}
	if p := need(flow.View(ctx, console.Actor))(t).Plan; len(p.Cards) != 1 || !strings.Contains(p.Cards[0], "Anna (or the spare card "+checkOf(spare)) {
		t.Errorf("the plan needs %q", p.Cards)
	}

	if err := n.Restore(ctx, console.Actor, []byte(code), anna); err != nil {
		t.Fatal(err)
	}
	if err := flow.Continue(console.Actor, restoreflow.Answers{}); err != nil {
		t.Fatal(err)
	}

	var v restoreflow.View
	nodetest.Eventually(t, "the flow asks for cards", func() bool {
		v, _ = flow.View(ctx, console.Actor)
		return v.Cards != nil
	})

	m = need(n.Member())(t)
	giveCards(t, m, *v.Cards, cards[1], spare)
	nodetest.Eventually(t, "the key is back", func() bool { return m.State().Keys["demo"]["node1"].List().Len() == 1 })
}

// A waiting request shows its lock. With copies in it, the spare would open backups although nobody has approved it.
func TestSpareCardGetsNoShareBeforeItIsApproved(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()
	recoveryCode(t, m)
	anna := requireCards(t, m)[0]
	original := need(backups.FindCard(m.State(), checkOf(anna)))(t)
	register := func(key *ecdh.PrivateKey) model.BackupCard {
		asked := need(m.Backups.AskCard(console.Actor, original.Holder))(t)
		return need(m.Backups.RegisterSpare(ctx, console, cardAnswers(t, asked.Text, key), original))(t)
	}

	chosenKey := need(ecdh.P384().GenerateKey(rand.Reader))(t)
	if err := m.Backups.ChooseSpare(ctx, console, original, register(chosenKey)); err != nil {
		t.Fatal(err)
	}

	spare := register(need(ecdh.P384().GenerateKey(rand.Reader))(t))
	asked := need(m.Backups.AskCopy(ctx, console, original, spare))(t)
	threePeople(t, m)
	need(m.Cluster.Apply(ctx, &commands.SetPolicy{Act: "backup.cards", Needs: 1, Role: model.SecurityOfficer}, console))(t)

	if _, err := m.Backups.CopyCard(ctx, console, cardAnswers(t, asked.Text, anna)); !acts.IsRefusal(err) || len(m.State().Approvals) > 0 {
		t.Errorf("the copy: %v, with %d requests for approval", err, len(m.State().Approvals))
	}
	if _, err := m.Backups.AskCopy(ctx, console, original, spare); !acts.IsRefusal(err) {
		t.Errorf("the request to the original: %v", err)
	}
	if m.Backups.MustChooseFirst(console.Actor, original, register(chosenKey)) {
		t.Error("a card that is chosen already has to be chosen again")
	}
}
