package webconf

import (
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/slots/cards"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// cardPages are the pages about smart cards.
func cardPages(v *situation.Situation, opened restore.Opened, text string) (list []base.Page) {
	known := backups.CardsView{
		Cards: []backups.CardView{
			{Holder: text, Check: "0123 4567 89ab cdef", Used: true, Added: v.Now, By: "account/" + text},
			{Holder: "Bob", Check: "1", Added: v.Now, By: "console/root"},
		},
	}
	used := known
	used.Need = 2
	used.Check = "89ab"
	used.Set = v.Now
	used.By = "account/" + text
	held := []custody.Card{
		{Point: []byte{1}, Check: "0123 4567 89ab cdef", Custodian: text, Added: v.Now, Slots: []string{text, "b"}, Holder: text, Backups: true},
		{Point: []byte{2}, Check: "1111 2222 3333 4444", Stray: []string{text}},
		{Check: "5", Custodian: "bob", Added: v.Now},
		{Check: "6", Holder: text},
	}

	for _, one := range []slotpages.CardsView{{}, {CardsView: known}, {CardsView: known, Code: true}, {CardsView: used, Code: true, Custodians: held}} {
		for _, f := range []*base.Form{nil, failed("choose", text), failed("register", text)} {
			list = append(list, slotpages.CardsPageOf(one, f))
		}
	}

	for _, k := range held {
		list = append(list, slotpages.CardPageOf(k, text))
	}

	asked, _ := card.Ask(card.Request{Do: card.Give, Until: v.Now, Wanted: []card.Wanted{{Place: card.Place{Slot: text}, For: []card.Purpose{{Text: text}}}}})
	step, prompt := slotpages.CardStepOf(asked)
	inserted := func(k reader.Card, refusal error) cardprompt.Card {
		k.Label = text
		k.Reader = text
		k.Tries = reader.TriesFewer
		return cardprompt.Card{Inserted: cards.Inserted{Card: k, ID: []byte{1}, Known: held[0], Refusal: refusal}, Value: "01"}
	}

	for _, p := range []cardprompt.Prompt{{AtDesk: true}, {AtDesk: true, HasReader: true, NewPIN: true}, {}, {Trouble: text},
		{Cards: []cardprompt.Card{inserted(reader.Card{PINPad: true}, nil)}},
		{
			NewPIN: true,
			Cards:  []cardprompt.Card{inserted(reader.Card{Software: true}, nil), inserted(reader.Card{PINPad: true}, nil), inserted(reader.Card{}, errors.New(text))},
		}} {
		p.Asked = prompt.Asked
		p.Button = prompt.Button
		p.Path = prompt.Path
		p.Back = prompt.Back
		step.Prompt = &p
		list = append(list, step.Page(nil), step.Page(failed("card", text)))
	}

	step.Prompt = &cardprompt.Prompt{AtDesk: true, Path: base.PINPath, Back: base.CardsPath}
	list = append(list, step.Page(nil))
	opened.Cards = &restore.Cards{Need: 2, Missing: 1, Text: text, Number: text, Cards: []restore.Card{{Holder: text, Check: "1", Read: true}, {Check: "2"}}}
	waiting := backuppages.NewOpenedView(opened)
	waiting.Prompt = &cardprompt.Prompt{Asked: &asked, AtDesk: true, Button: "Read card", Cancels: true}
	for _, f := range []*base.Form{base.NewForm("restore", nil), failed("card", text)} {
		list = append(list, base.Page{Name: "restorekeys", Title: "Restore keys from a backup", Nav: "/backups", Data: waiting, Form: f})
	}
	return list
}

var cardRequest = regexp.MustCompile(`(?s)-----BEGIN KEYFERRY CARD REQUEST-----.*?-----END KEYFERRY CARD REQUEST-----`)

// answers answers the request on a page as "keyferry card answer" does.
func answers(t *testing.T, r reply, key ecdh.KeyExchanger) string {
	t.Helper()
	asked, err := card.ParseRequest([]byte(html.UnescapeString(cardRequest.FindString(r.body))))
	if err != nil {
		t.Fatalf("%v\n%s", err, r.text())
	}
	if !strings.Contains(r.body, asked.Number()) {
		t.Errorf("the page does not show the request number %s", asked.Number())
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

// TestCardsByPages: a security officer registers three cards and requires two of them. A lost key comes back with two cards, and not
// with one.
func TestCardsByPages(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Manual)
	token := a.application(t, "CA")
	key, err := token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("ca"), Label: "ca-2026", Usage: hsm.UseSign, Extractable: true})
	if err != nil {
		t.Fatal(err)
	}

	a.sees(t, 1) // SoftHSM can hide another program's key for a second
	b := a.loggedIn(t)
	b.get("/backups/cards").wants(t, http.StatusOK, "The recovery code alone opens", "No card is registered yet")
	shown, err := a.Backups.NewCode(root.Actor, false)
	if err != nil {
		t.Fatal(err)
	}

	code := string(shown)
	if err := a.Backups.ConfirmCode(t.Context(), root, shown); err != nil {
		t.Fatal(err)
	}

	var cards []*ecdh.PrivateKey
	var chosen []string
	b.post("/backups/cards/request", "holder", " ").wants(t, http.StatusUnprocessableEntity, "Name the person")
	for _, holder := range []string{"Anna", "Bob", "Carla"} {
		k, err := ecdh.P256().GenerateKey(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}

		begun := b.post("/backups/cards/request", "holder", holder)
		asked := b.follow(begun)
		asked.wants(t, http.StatusOK, "Register the card of "+holder)
		b.post(begun.location(), "answer", "hello").wants(t, http.StatusUnprocessableEntity, "not the answer of a card")
		b.follow(b.post(begun.location(), "answer", answers(t, asked, k))).wants(t, http.StatusOK, "is registered", holder)
		chosen = append(chosen, "card", model.CardCheck(k.PublicKey().Bytes()))
		cards = append(cards, k)
	}

	b.send("/backups/cards", append([]string{"need", "2"}, chosen...)...).wants(t, http.StatusConflict, "The recovery code alone never again")
	b.post("/backups/cards", append([]string{"need", "4", "known", "yes"}, chosen...)...).wants(t, http.StatusUnprocessableEntity, "4 of 3 people")
	b.follow(b.post("/backups/cards", append([]string{"need", "2", "known", "yes"}, chosen...)...)).wants(t, http.StatusOK, "the cards of 2 of 3 people")
	b.post("/backups/cards", append([]string{"need", "1", "known", "yes"}, chosen...)...).wants(t, http.StatusUnprocessableEntity, "cannot weaken")

	again := b.post("/backups/cards/request", "holder", "Dora")
	b.post(again.location(), "answer", answers(t, b.follow(again), cards[0])).wants(t, http.StatusConflict, "already registered for Anna")
	if known := a.State().Backup.Cards.Known; len(known) != 3 || known[0].Holder != "Anna" {
		t.Errorf("after registering the card of Anna for Dora: %+v", known)
	}

	file := b.post("/backups/file").body
	_, drill, err := a.Restores.Drill(t.Context(), callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: testAccount}),
		strings.NewReader(file), int64(len(file)), []byte(code), nil)
	succeeds(t, err)

	cancelled := b.sendBackup([]byte(file), code).location()
	for page, form := range map[string]string{cancelled: "/card", backuppages.DrillCardsPath + drill.ID: ""} {
		asked := b.get(page)
		asked.wants(t, http.StatusOK, "Cancel")
		b.follow(b.post(page+form, "answer", answers(t, asked, cards[0]))).wants(t, http.StatusOK, "1 card still needed")
		b.follow(b.post(page+form, "cancel", "yes")).wants(t, http.StatusOK, "The request for smart cards has ended")
		b.post(page+form, "answer", answers(t, asked, cards[1])).wants(t, http.StatusConflict, "any more")
	}

	if _, err := token.DestroyKeys(t.Context(), []hsm.Key{key}); err != nil {
		t.Fatal(err)
	}

	sent := b.sendBackup([]byte(file), code)
	path := sent.location()
	asked := b.follow(sent)
	asked.wants(t, http.StatusOK, "Any 2 of these 3 open them", "Anna", "2 cards still needed", "Read the smart cards first")
	b.post(path, "key", "x").wants(t, http.StatusUnprocessableEntity, "must still be read", "Anna, Bob, Carla")
	b.follow(b.post(path+"/card", "answer", answers(t, asked, cards[1]))).wants(t, http.StatusOK, "1 card still needed")
	b.post(path+"/card", "answer", answers(t, asked, cards[1])).wants(t, http.StatusUnprocessableEntity, "already been read")
	ready := b.follow(b.post(path+"/card", "answer", answers(t, asked, cards[2])))
	ready.wants(t, http.StatusOK, "Enough cards have been read", "Restore selected keys")
	b.post(path, "key", printsOn(ready.body)[0]).wants(t, http.StatusSeeOther)
	eventually(t, "the key is back", func() bool {
		o, err := token.Objects(t.Context(), 0, true)
		return err == nil && slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return k.Label == "ca-2026" && k.Class == hsm.PrivateKey })
	})
}
