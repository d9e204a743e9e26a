package card_test

import (
	"crypto/ecdh"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

// newCards are keys as cards have them.
func newCards(t *testing.T, n int) (cards []*ecdh.PrivateKey, points [][]byte) {
	t.Helper()
	for i := range n {
		k, err := []ecdh.Curve{ecdh.P256(), ecdh.P384(), ecdh.P521()}[i%3].GenerateKey(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		points = append(points, k.PublicKey().Bytes())
		cards = append(cards, k)
	}
	return cards, points
}

// answer answers a request as "keyferry card answer" does.
func answer(t *testing.T, request string, key *ecdh.PrivateKey) string {
	t.Helper()
	asked, err := card.ParseRequest([]byte(request))
	if err != nil {
		t.Fatal(err)
	}

	a, err := asked.Answer(key)
	if err != nil {
		t.Fatal(err)
	}

	text, err := a.Text()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// TestRound opens a backup key with two of three cards, after everything that people do wrong.
func TestRound(t *testing.T) {
	token := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "backup")
	cards, points := newCards(t, 3)
	lock, err := token.MakeLock(t.Context(), 2, points)
	if err != nil {
		t.Fatal(err)
	}

	collect := func(by string) *card.Round {
		r, err := card.Collect(t.Context(), token, lock,
			card.Request{Cluster: "pki", Node: "node1", By: by, Until: time.Now().Add(time.Hour), Backup: &card.Backup{Node: "node1"}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(r.Close)
		return r
	}

	r := collect("anna")
	other := collect("bob")
	refused := func(what, says, text string) {
		t.Helper()
		if opening, err := r.Take(t.Context(), []byte(text)); err == nil || opening != nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, which does not say %q", what, err, says)
		}
	}

	strangers, _ := newCards(t, 1)
	asked, err := card.ParseRequest([]byte(r.Text()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := asked.Answer(strangers[0]); err == nil || !strings.Contains(err.Error(), "does not open") {
		t.Errorf("a card of another set: %v", err)
	}

	refused("an answer for another request", "another request", answer(t, other.Text(), cards[0]))
	refused("a request instead of an answer", "not the answer of a card", r.Text())
	refused("half of an answer", "copy all of it", answer(t, r.Text(), cards[0])[:200])

	// Somebody on the way says that it is for another purpose. Who pastes the digest of the real request into the answer gains nothing.
	changed := asked.Request
	changed.By = "carla"
	lie, err := card.Ask(changed)
	if err != nil {
		t.Fatal(err)
	}

	a, err := lie.Answer(cards[0])
	if err != nil {
		t.Fatal(err)
	}

	a.Request = asked.Digest()
	text, err := a.Text()
	if err != nil {
		t.Fatal(err)
	}
	refused("an answer to a changed request", "changed on the way", text)

	if o, err := r.Take(t.Context(), []byte(answer(t, r.Text(), cards[0]))); err != nil || o != nil || r.Missing() != 1 {
		t.Fatalf("after the first card: %v, %d missing", err, r.Missing())
	}
	refused("the same card twice", "already been read", answer(t, r.Text(), cards[0]))
	mailed := strings.ReplaceAll("Hello,\n"+answer(t, r.Text(), cards[2])+"Carla", "\n", "  \r\n  ")
	if o, err := r.Take(t.Context(), []byte(mailed)); err != nil || o == nil || r.Missing() != 0 {
		t.Fatalf("after the second card: %v, %d missing", err, r.Missing())
	}
}

// TestRegister registers cards by a test that only they can pass.
func TestRegister(t *testing.T) {
	var desk card.Desk
	now := time.Now()
	ask := func(holder string) card.Asked {
		a, err := desk.Register(card.Request{Cluster: "pki", By: "account/anna", Holder: holder, Until: now.Add(time.Hour)}, now)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}

	cards, points := newCards(t, 3)
	for i, k := range cards {
		text := answer(t, ask("Bob").Text(), k)
		if _, _, err := desk.Registered([]byte(text), "account/carla", now); err == nil {
			t.Error("another person has registered the card")
		}
		r, point, err := desk.Registered([]byte(text), "account/anna", now)
		if err != nil || r.Holder != "Bob" || string(point) != string(points[i]) {
			t.Errorf("%s: %v, %v", k.Curve(), r, err)
		}
		if _, _, err := desk.Registered([]byte(text), "account/anna", now); err == nil {
			t.Error("an answer was good twice")
		}
	}

	late := answer(t, ask("Bob").Text(), cards[0])
	if _, _, err := desk.Registered([]byte(late), "account/anna", now.Add(2*time.Hour)); err == nil {
		t.Error("an answer was good after a day")
	}

	asked, err := card.ParseRequest([]byte(ask("Bob").Text()))
	if err != nil {
		t.Fatal(err)
	}

	a, err := asked.Answer(cards[0])
	if err != nil {
		t.Fatal(err)
	}

	a.Point = points[1] // as if one had another card
	text, err := a.Text()
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := desk.Registered([]byte(text), "account/anna", now); err == nil || !strings.Contains(err.Error(), "did not prove") {
		t.Errorf("a card that only names another's key: %v", err)
	}
}
