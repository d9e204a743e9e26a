package custody

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/json"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// Keys in memory stand in for cards here. Emulated ones are in the tests of webconf and cmd/keyferry.

func (w *world) answer(a card.Asked, err error) func(*ecdh.PrivateKey) []byte {
	return func(key *ecdh.PrivateKey) []byte {
		w.t.Helper()
		w.ok(err)
		answer, err := a.Answer(key)
		w.ok(err)
		text, err := answer.Text()
		w.ok(err)
		return []byte(text)
	}
}

func (w *world) ok(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// register gives an account a new card; a spare needs one that it has.
func (w *world) register(name string, has *ecdh.PrivateKey) *ecdh.PrivateKey {
	w.t.Helper()
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	w.ok(err)
	added, err := w.Cards.Add(w.t.Context(), callers.Unreviewed(person(name)),
		w.answer(w.Cards.Register(w.t.Context(), callers.Unreviewed(person(name)), []byte(passphrase+name)))(key))
	w.ok(err)
	if has != nil {
		_, err = w.Cards.Add(w.t.Context(), callers.Unreviewed(person(name)), w.answer(*added.Next, nil)(has))
		w.ok(err)
	}
	return key
}

func (w *world) ask(name string, a Activation) func(*ecdh.PrivateKey) []byte {
	return w.answer(w.AskCard(w.t.Context(), callers.Unreviewed(person(name)), a))
}

func (w *world) bring(name string, answer []byte) ([]acts.Opening, error) {
	job, err := w.Activate(w.t.Context(), callers.Unreviewed(person(name)), Activation{Answer: answer})
	if err != nil {
		return nil, err
	}
	done, _ := w.h.Jobs.Wait(w.t.Context(), job)
	return done.Openings, nil
}

// presents has a custodian use a card, and checks the one result.
func (w *world) presents(name string, key *ecdh.PrivateKey, result, detail string) {
	w.t.Helper()
	list, err := w.bring(name, w.ask(name, Activation{})(key))
	if err != nil || len(list) != 1 || list[0].Result != result || !strings.Contains(list[0].Detail, detail) {
		w.t.Errorf("%s: %+v, %v; want %s, %q", name, list, err, result, detail)
	}
}

// share gives the slot a new code, and closes it.
func (w *world) share(threshold int, cards bool, names ...string) {
	w.t.Helper()
	w.ok(w.Publish(w.t.Context(), nodetest.Console, NewCustody{Slot: "vault", Threshold: threshold, Holders: names, Cards: cards}))
	w.split, _ = w.h.State().Slots["vault"].Newest()
	w.closeSlot()
}

func (w *world) closeSlot() {
	w.token.opened = nil
	w.token.waits = []acts.ShareNeed{{Slot: "vault", Purpose: acts.ForOpening, Splits: []string{w.split.ID}}}
}

func wantError(t *testing.T, what string, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) {
		t.Errorf("%s: %v, want %q", what, err, says)
	}
}

func TestCardsOpen(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "anna", "berta", "clara", "dora")
	_, err := w.Cards.Register(t.Context(), callers.Unreviewed(person("anna")), nil)
	wantError(t, "a first card without the passphrase", err, "passphrase is wrong")
	anna := w.register("anna", nil)
	berta := w.register("berta", nil)
	all := NewCustody{Slot: "vault", Threshold: 2, Holders: []string{"anna", "berta", "clara"}, Cards: true}
	wantError(t, "a custodian without a card", w.Publish(t.Context(), nodetest.Console, all), "clara has no smart card")
	clara := w.register("clara", nil)
	_, err = w.Replace(t.Context(), nodetest.Console, all)
	wantError(t, "cards for the same code", err, "needs a new authentication code")
	w.share(2, true, all.Holders...)
	if state, _ := json.Marshal(w.split); bytes.Contains(state, []byte(`"key":"`+w.h.State().Custodians["anna"].Key)) {
		t.Error("a share is for a passphrase")
	}

	if list := w.come("anna"); len(list) != 1 || list[0].Result != acts.Waits || list[0].Detail != string(needsCard) || w.kept() != 0 {
		t.Errorf("a passphrase: %+v", list)
	}
	spare := w.register("anna", anna)
	answer := w.ask("anna", Activation{})(anna)
	_, err = w.bring("berta", answer)
	wantError(t, "another person's answer", err, "another request")
	if _, err = w.bring("anna", answer); err != nil {
		t.Error(err)
	}
	w.presents("anna", spare, acts.Waits, "each person counts once")
	w.presents("berta", berta, acts.Opened, "")
	code := w.token.opened

	w.closeSlot()
	_, err = w.bring("anna", answer)
	wantError(t, "a replayed answer", err, "has been answered")
	answer = w.ask("anna", Activation{})(anna)
	w.ok(w.Cards.Remove(t.Context(), callers.Unreviewed(person("anna")), anna.PublicKey().Bytes()))
	_, err = w.bring("anna", answer)
	wantError(t, "a card that was removed meanwhile", err, "no longer registered")

	// A share counts only while its custodian has the role.
	w.presents("clara", clara, acts.Waits, "1 of 2")
	w.apply(&commands.PutAccount{Name: "clara", Roles: []model.RoleGrant{{Role: model.Auditor}}}, nodetest.Console)
	_, err = w.AskCard(t.Context(), callers.Unreviewed(person("clara")), Activation{})
	wantError(t, "without the role", err, "clara")
	w.presents("anna", spare, acts.Waits, "1 of 2")

	_, err = w.Cards.HandOver(t.Context(), nodetest.Console,
		w.answer(w.Cards.AskHandOver(nodetest.Console.Actor, HandOver{Point: berta.PublicKey().Bytes(), Account: "dora"}))(berta))
	w.ok(err)
	_, err = w.AskCard(t.Context(), callers.Unreviewed(person("berta")), Activation{})
	wantError(t, "after the hand-over", err, "berta has no smart card")
	w.presents("dora", berta, acts.Opened, "")
	if len(code) == 0 || !bytes.Equal(code, w.token.opened) {
		t.Error("other cards give another code")
	}
}

func TestCardBesidePassphrase(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "anna", "berta")
	anna := w.register("anna", nil)
	w.share(2, false, "anna", "berta")
	w.presents("anna", anna, acts.Waits, "1 of 2")
	if list := w.come("berta"); len(list) != 1 || list[0].Result != acts.Opened {
		t.Errorf("a card and a passphrase: %+v", list)
	}
	w.share(1, true, "anna")
	w.presents("anna", anna, acts.Opened, "")
}

// An answer serves the purposes that its request has shown, and no other.
func TestAnswerHasOnePurpose(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "anna", "berta")
	anna := w.register("anna", nil)
	w.register("berta", nil)
	w.share(1, true, "anna")
	answer := w.ask("anna", Activation{})(anna)
	id, err := w.Replace(t.Context(), nodetest.Console, NewCustody{Slot: "vault", Threshold: 1, Holders: []string{"berta"}})
	w.ok(err)
	w.token.waits[0].Purpose = acts.ForSwitching
	job, err := w.Activate(t.Context(), callers.Unreviewed(person("anna")), Activation{Answer: answer, Requests: []string{id}})
	w.ok(err)
	done, _ := w.h.Jobs.Wait(t.Context(), job)
	if p, _ := w.h.State().Slots["vault"].Newest(); p.ID != w.split.ID || len(done.Openings) != 1 || done.Openings[0].Detail != string(needsNewRequest) {
		t.Errorf("custodians %v, results %+v", p.Holders(), done.Openings)
	}

	w.closeSlot()
	_, err = w.Cards.Add(t.Context(), callers.Unreviewed(person("anna")), w.ask("anna", Activation{})(anna))
	wantError(t, "an activation as a registration", err, "another request")
	_, err = w.bring("anna", w.answer(w.Cards.Register(t.Context(), callers.Unreviewed(person("anna")), nil))(anna))
	wantError(t, "a registration as an activation", err, "another request")

	w.token.waits = nil
	_, err = w.bring("anna", w.ask("anna", Activation{Requests: []string{id}})(anna))
	if p, _ := w.h.State().Slots["vault"].Newest(); err != nil || !p.Cards || p.Holders()[0] != "berta" {
		t.Errorf("with consent: %+v, %v", p, err)
	}
}

// The shares that were given for one new code do not serve the next.
func TestSharesForOneNewCode(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "anna", "berta", "mallory")
	anna := w.register("anna", nil)
	mallory := w.register("mallory", nil)
	w.register("berta", nil)
	w.share(1, true, "anna")
	current := w.split.ID
	w.apply(&commands.ReportSeat{Slot: "vault", State: model.Active, Next: w.split.Generation}, w.h.Self())
	changeTo := func(name string) {
		w.share(1, true, name)
		w.token.waits = []acts.ShareNeed{{Slot: "vault", Purpose: acts.ForSwitching, Splits: []string{w.split.ID, current}}}
	}

	changeTo("berta")
	late := w.ask("anna", Activation{})(anna)
	w.presents("anna", anna, acts.Waits, "1 of 1 current and 0 of 1 new")
	changeTo("mallory")
	if list, err := w.bring("anna", late); err != nil || len(list) != 1 || list[0].Detail != string(needsNewRequest) {
		t.Errorf("an answer for the earlier code: %+v, %v", list, err)
	}
	w.presents("mallory", mallory, acts.Waits, "0 of 1 current and 1 of 1 new")
}
