package webconf

import (
	"crypto/ecdh"
	"crypto/rand"
	"fmt"
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TestChangeByPages requires a card, and then replaces the recovery code, with three key domains and a closed slot.
func TestChangeByPages(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	newCode := func(says string) string {
		code, err := a.Backups.NewCode(root.Actor, true)
		must(err)
		must(a.Backups.ConfirmCode(t.Context(), root, []byte(string(code))))
		b.get(base.ChangeCodePath).wants(t, http.StatusOK, says)
		return string(code)
	}

	first := newCode("No change")
	for _, label := range []string{"one", "spared", "two"} {
		must(a.Slots.Create(t.Context(), root, slots.NewSlot{Label: label, Mode: model.Generated, Domain: true}))
	}

	a.slot(t, "ca", model.Manual)
	generate(t, a.application(t, "ca"), ecKey("root"))
	a.sees(t, 1)
	b.post(base.ChangeCodePath).wants(t, http.StatusSeeOther)
	a.verdictOn(t, "root", catalog.Local)
	must(a.Slots.Deactivate(t.Context(), root, "ca"))
	eventually(t, "ca is closed", func() bool { return a.State().Slots["ca"].Seats[a.Name()].State != model.Active })
	b.send("/backups/code", "replace", "yes").wants(t, http.StatusConflict, "key domain of slot one", "key domain of slot two", "Activate slot ca")

	shown, err := a.Domains.NewSpare(t.Context(), root, "spared")
	must(err)
	spare := string(shown)
	field := fmt.Sprintf("spare-%x", "spared")
	_, err = a.Domains.Run(t.Context(), root, "spared", domains.Request{Step: domains.AddSpare, Code: []byte(first), Spare: shown})
	must(err)

	card, err := ecdh.P256().GenerateKey(rand.Reader)
	must(err)
	answer := func(r reply) reply { return b.post(r.location(), "answer", answers(t, b.follow(r), card)) }
	answer(b.post(base.CardsPath+"/request", "holder", "Anna"))
	asked := b.send(base.CardsPath, "need", "1", "known", "yes", "card", "Anna")
	asked.wants(t, http.StatusConflict, "Key domain of slot one", "Backups need smart cards")
	b.follow(b.confirmReview(asked)).wants(t, http.StatusOK, "not finished", "no spare card for Anna")
	b.follow(b.post(base.ChangeCodePath, "recovery", first)).wants(t, http.StatusOK, "created a new backup", "Activate slot ca")
	if k := a.verdictOn(t, "root", catalog.Local); !k.Earlier {
		t.Errorf("the key of the closed slot: %+v", k)
	}

	b.send(paths.Card(a.State().Backup.Cards.Known[0].Check())+"/spare").wants(t, http.StatusConflict, "Key domain of slot two")

	second := newCode("Spare code of slot spared")
	a.verdictOn(t, "root", catalog.Missing)
	b.post(base.ChangeCodePath, "recovery", first, "previous", second).wants(t, http.StatusUnprocessableEntity, "not the current recovery code")
	b.post(base.ChangeCodePath, "recovery", second, "previous", second).wants(t, http.StatusUnprocessableEntity, "slot one", "not the previous recovery code")
	b.follow(answer(answer(b.post(base.ChangeCodePath, "recovery", second, "previous", first, field, spare)))).
		wants(t, http.StatusOK, "created a new backup", "Keep all")
	for _, label := range []string{"one", "spared", "two"} {
		if s := a.State(); !s.Slots[label].Domain.Opens(s.Backup) {
			t.Errorf("%s is not relocked", label)
		}
	}
}
